import { realpathSync } from 'node:fs'
import { basename, delimiter, dirname, isAbsolute, join } from 'node:path'

/** How a schedule starts this program months later. */
export interface StableProgram {
  words: string[]
  /** The value for PATH. */
  searchPath: string | undefined
  /** Warnings of paths that may vanish, and have no stable alternative. */
  warnings: string[]
}

/** Returns the real path of an existing file. */
type Resolve = (path: string) => string | undefined

export function stableProgram(
  { node, script, searchPath } = {
    node: process.execPath,
    script: process.argv[1] ?? '',
    searchPath: process.env['PATH'],
  },
  resolve: Resolve = realPath,
): StableProgram {
  // fnm gives each shell its own link, which ends at the latest with a reboot.
  const folders = searchPath?.split(delimiter).map((each) => (ofOneShell.test(each) ? (resolve(each) ?? each) : each))
  const stable = (path: string): Stable => stablePath(path, folders ?? [], resolve)
  let parts = [stable(node), stable(script)]
  // A tarball is unpacked into a directory with its version, but the user's link to its launcher follows an update.
  const home = dirname(dirname(script))
  if (node === join(home, 'node/bin/node') && parts.some(({ risk }) => risk !== undefined))
    parts = [stable(join(home, 'bin/etcd-deploy'))]
  return {
    words: parts.map(({ path }) => path),
    searchPath: folders?.join(delimiter),
    warnings: parts.flatMap(({ path, risk }) =>
      risk === undefined ? [] : [`the schedule needs ${path}, which ${risk}`],
    ),
  }
}

interface Stable {
  path: string
  risk?: string
}

function stablePath(given: string, folders: readonly string[], resolve: Resolve): Stable {
  const real = resolve(given) ?? given
  if (inCache.test(real))
    return {
      path: real,
      risk: 'is in a cache: install etcd-deploy and Node.js permanently, then run this command again',
    }
  // An alias such as `default` is worse than the real path: it may switch to a Node.js that is too old, or that lacks
  // the global packages.
  const candidates = ofVersionManager.test(real)
    ? []
    : [
        given,
        ...updatedLinks.map(([pattern, link]) => real.replace(pattern, link)),
        ...folders.filter((folder) => isAbsolute(folder)).map((folder) => join(folder, basename(given))),
      ]
  const path = candidates.find((each) => !ofOneShell.test(each) && !ofOneVersion.test(each) && resolve(each) === real)
  if (path !== undefined) return { path }
  return { path: real, risk: 'belongs to one version: run this command again when you replace or remove that version' }
}

const ofOneShell = /\/fnm_multishells\//

/** The caches of npx, pnpm dlx, yarn dlx and bunx. */
const inCache = /\/(_npx|pnpm\/dlx|dlx-\d+|bunx-[^/]+)\//

/** nvm, fnm, Volta, asdf and mise, nodenv. */
const ofVersionManager = /\/(versions\/node|node-versions|tools\/image\/node|installs\/node(js)?|\.nodenv\/versions)\//

const ofOneVersion = /\d\.\d+\.\d[^/]*\/|\/snap\/[^/]+\/x?\d+\/|^\/nix\/store\//

/** The links that Homebrew, snap and pnpm point to the new version before they delete the old one. */
const updatedLinks: [RegExp, string][] = [
  [/\/Cellar\/([^/]+)\/[^/]+\//, '/opt/$1/'],
  [/\/snap\/([^/]+)\/x?\d+\//, '/snap/$1/current/'],
  [/(\/node_modules)?\/\.pnpm\/[^/]+\/node_modules\//, '/node_modules/'],
]

function realPath(path: string): string | undefined {
  try {
    return realpathSync(path)
  } catch {
    return undefined
  }
}
