import { readdirSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'

import { parse } from '@babel/parser'
import { traverseFast, type Node } from '@babel/types'

import { playbookFolders } from './rules.ts'

export interface Import {
  /** From the top of the repository. */
  file: string
  line: number
  /** As the file has written it. */
  specifier: string
  /** The imported file. Undefined for a package or a module of Node. */
  target: string | undefined
  /** Nothing is loaded. `import { type A }` does load its file. */
  isType: boolean
}

/** Reads the imports of the program and of all playbooks. */
export function readImports(root: string): Import[] {
  const paths = (folder: string, recursive: boolean): string[] =>
    readdirSync(join(root, folder), { recursive, encoding: 'utf8' }).map((path) => `${folder}/${path}`)
  return [...paths('src', true), ...playbookFolders.flatMap((folder) => paths(folder, false))]
    .filter((file) => file.endsWith('.ts'))
    .toSorted()
    .flatMap((file) => importsIn(file, readFileSync(join(root, file), 'utf8')))
}

/** Leaves out an `import()` whose path is computed: those load the files of users. */
export function importsIn(file: string, text: string): Import[] {
  const imports: Import[] = []
  const options = { sourceType: 'module', createImportExpressions: true, attachComment: false } as const
  traverseFast(parse(text, { ...options, plugins: ['typescript'] }), (node) => {
    const [source, isType = false] = sourceOf(node) ?? []
    const specifier = source && constantText(source)
    if (typeof specifier !== 'string') return
    imports.push({ file, line: node.loc?.start.line ?? 0, specifier, target: targetOf(file, specifier), isType })
  })
  return imports
}

function sourceOf(node: Node): [source: Node | null | undefined, isType: boolean] | undefined {
  switch (node.type) {
    case 'ImportDeclaration':
      return [node.source, node.importKind === 'type']
    case 'ExportNamedDeclaration':
    case 'ExportAllDeclaration':
      return [node.source, node.exportKind === 'type']
    case 'ImportExpression':
      return [node.source, false]
    case 'TSImportType':
      return [node.source, true]
    default:
      return undefined
  }
}

function constantText(node: Node): string | undefined {
  if (node.type === 'StringLiteral') return node.value
  return node.type === 'TemplateLiteral' && node.expressions.length === 0 ? node.quasis[0]?.value.raw : undefined
}

function targetOf(file: string, specifier: string): string | undefined {
  if (specifier === 'etcd-deploy') return 'src/index.ts'
  if (specifier.startsWith('#')) return `src/${specifier.slice(1)}`
  return specifier.startsWith('.') ? posix.join(posix.dirname(file), specifier) : undefined
}
