import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { parse } from '@babel/parser'
import { getBindingIdentifiers, type Statement } from '@babel/types'

/** Returns the names of all values and types that a module exports. An import would not show the types. */
export function exportedNames(file: string): string[] {
  const { body } = parse(readFileSync(file, 'utf8'), { sourceType: 'module', plugins: ['typescript'] }).program
  return body.flatMap((statement) => namesIn(statement, file))
}

function namesIn(statement: Statement, file: string): string[] {
  if (statement.type === 'ExportAllDeclaration') return exportedNames(join(dirname(file), statement.source.value))
  if (statement.type !== 'ExportNamedDeclaration') return []
  const { declaration, specifiers } = statement
  if (!declaration) return specifiers.map(({ exported }) => ('name' in exported ? exported.name : exported.value))
  if ('id' in declaration && declaration.id?.type === 'Identifier') return [declaration.id.name]
  return Object.keys(getBindingIdentifiers(declaration))
}
