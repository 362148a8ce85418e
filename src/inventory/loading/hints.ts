import { existsSync, statSync } from 'node:fs'
import { basename, dirname, relative } from 'node:path'
import { fileURLToPath } from 'node:url'

import { manual } from '#base/manual.ts'

/** Suggests a replacement for TypeScript syntax that Node cannot run. */
export function syntaxHint(message: string): string {
  const instead = replacements.find(([pattern]) => pattern.test(message))?.[1]
  return instead === undefined ? ruleOfTypes : `${ruleOfTypes} ${instead}`
}

const ruleOfTypes = 'Node only removes the types: enum, namespace and parameter properties do not work.'

const replacements: [RegExp, string][] = [
  [/\benum\b/, "Instead of an enum: const Size = { small: 'small' } as const; or a union of strings."],
  [/\b(namespace|module) declaration/, 'Instead of a namespace: a separate file that exports its contents.'],
  [/parameter property/, 'Instead of a parameter property: declare the property, and set it in the constructor.'],
  [/import equals/, "Instead of import … = require(…): import … from '…'."],
]

/** Explains a missing export: Node reports it for types that are imported without `import type`. */
export function exportHint(message: string): string | undefined {
  const [, from, name] = /^The requested module '(.+)' does not provide an export named '(.+)'$/.exec(message) ?? []
  if (from === undefined || name === undefined || name === 'default') return undefined
  const asType = `If ${name} is a type: import type { ${name} } from '${from}'.`
  return from === 'etcd-deploy' ? `${asType} All other exports are in ${manual('docs/playbooks.md')}` : asType
}

/**
 * Explains an import of a missing module. `url` is the file that Node looked for, if it was one. Returns the file that
 * has the import (`importer`), the specifier to search for in it (`word`), and the advice for the user (`next`).
 */
export function importHint(
  message: string,
  url: string | undefined,
): { importer?: string; word?: string; next: string } {
  const importer = / imported from (\/.+)$/.exec(message)?.[1]
  if (importer === undefined || url === undefined || !url.startsWith('file:')) {
    const name = /^Cannot find package '(.+?)'/.exec(message)?.[1]
    const next = `Install the package in the directory of the file${name === undefined ? '' : `: npm install ${name}`}.`
    return { ...(importer === undefined ? {} : { importer }), ...(name === undefined ? {} : { word: name }), next }
  }
  const expected = fileURLToPath(url)
  const word = importSpecifier(importer, expected)
  const meant = similarFile(expected)
  const next =
    meant === undefined
      ? 'Import a file with its extension (./site.ts), or a package that is installed in the directory of the file.'
      : `Import the file with its extension: '${importSpecifier(importer, meant)}'.`
  return { importer, word, next }
}

/** `./site` → `./site.ts`, `./site.js` → `./site.ts`, `./lib` → `./lib/index.ts`. */
function similarFile(expected: string): string | undefined {
  const endings = ['.ts', '.mts', '.js', '.mjs']
  const stem = expected.replace(/\.[cm]?js$/, '')
  const names = [expected, ...(stem === expected ? [] : [stem])].flatMap((path) =>
    endings.map((ending) => path + ending),
  )
  const indexes = endings.map((ending) => `${expected.replace(/\/$/, '')}/index${ending}`)
  return [...names, ...indexes].find((path) => existsSync(path) && statSync(path).isFile())
}

function importSpecifier(importer: string, path: string): string {
  const relativePath = relative(dirname(importer), path) || `../${basename(path)}`
  return relativePath.startsWith('.') ? relativePath : `./${relativePath}`
}
