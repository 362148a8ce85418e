import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import type { OutputBundle, Plugin } from 'rolldown'

/** Writes the licences of all packages in the bundle to one file beside it: almost every licence demands that its text is passed on. */
export function thirdPartyLicenses(fileName: string): Plugin {
  return {
    name: 'third-party licences',
    generateBundle(_, bundle) {
      const source = bundledPackages(bundle)
        .map(licenseText)
        .join(`\n${'-'.repeat(80)}\n\n`)
      this.emitFile({ type: 'asset', fileName, source })
    },
  }
}

/** Returns the directories of all packages that have code in the bundle. */
export function bundledPackages(bundle: OutputBundle): string[] {
  const modules = Object.values(bundle).flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []))
  return [...new Set(modules.flatMap((id) => packageDirectory(id) ?? []))].toSorted()
}

/** Returns the directory of the package that contains this module, or undefined for a module of this repository. */
export function packageDirectory(module: string): string | undefined {
  return /^\0?(.*\/node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(module)?.[1]
}

function licenseText(directory: string): string {
  const { name, version } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as Record<string, string>
  // amaro keeps the licence of SWC, whose code it contains, in dist/.
  const files = globSync(['*', 'dist/*'], { cwd: directory })
    .filter((file) => /^(dist\/)?(licen[cs]e|notice|copying|copyright|third.party)/i.test(file))
    .toSorted()
    .map((file) => join(directory, file))
  // These are published without the licence of their repository.
  if (/^@zxcvbn-ts\/(core|language-)/.test(name ?? ''))
    files.unshift(join(import.meta.dirname, 'licenses/zxcvbn-ts.txt'))
  if (name === '@bufbuild/protobuf') files.unshift(join(import.meta.dirname, 'licenses/bufbuild-protobuf.txt'))
  if (files.length === 0) throw new Error(`${directory} has no licence file, so it must not be bundled`)
  const texts = files.map((file) => readFileSync(file, 'utf8').trim())
  return `${name} ${version}\n\n${texts.join('\n\n')}\n`
}
