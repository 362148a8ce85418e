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

/** Finds paths of Node.js and of this program that will still exist after an update or a reboot, for use in a timer. */
export function stableProgram(
  { node, script, searchPath } = {
    node: process.execPath,
    script: process.argv[1] ?? '',
    searchPath: process.env['PATH'],
  },
  resolve: Resolve = realPath,
): StableProgram {
  // fnm gives each shell its own link, which ends at the latest with a reboot.
  const folders = searchPath?.split(delimiter).map((each) => (perShellPath.test(each) ? (resolve(each) ?? each) : each))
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

/**
 * Looks for another path to the same file that has no version in it. If there is none, returns the real path and its
 * risk.
 */
function stablePath(original: string, folders: readonly string[], resolve: Resolve): Stable {
  const real = resolve(original) ?? original
  if (cachePath.test(real))
    return {
      path: real,
      risk: 'is in a cache: install etcd-deploy and Node.js permanently, then run this command again',
    }
  // An alias such as `default` is worse than the real path: it may switch to a Node.js that is too old, or that lacks
  // the global packages.
  const candidates = versionManagerPath.test(real)
    ? []
    : [
        original,
        ...updatedLinks.map(([pattern, link]) => real.replace(pattern, link)),
        ...folders.filter((folder) => isAbsolute(folder)).map((folder) => join(folder, basename(original))),
      ]
  const path = candidates.find(
    (each) => !perShellPath.test(each) && !versionedPath.test(each) && resolve(each) === real,
  )
  if (path !== undefined) return { path }
  return { path: real, risk: 'belongs to one version: run this command again when you replace or remove that version' }
}

const perShellPath = /\/fnm_multishells\//

/** The caches of npx, pnpm dlx, yarn dlx and bunx. */
const cachePath = /\/(_npx|pnpm\/dlx|dlx-\d+|bunx-[^/]+)\//

/** nvm, fnm, Volta, asdf and mise, nodenv. */
const versionManagerPath =
  /\/(versions\/node|node-versions|tools\/image\/node|installs\/node(js)?|\.nodenv\/versions)\//

const versionedPath = /\d\.\d+\.\d[^/]*\/|\/snap\/[^/]+\/x?\d+\/|^\/nix\/store\//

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
