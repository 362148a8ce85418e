import type { Expression, File, MemberExpression, Node } from '@babel/types'

import type { Path } from '../schema-keys.ts'
import { constantOf, exported, propertyKey, nodesIn, syntaxOf, unwrapped } from './syntax.ts'

/** Finds the line of a path in an inventory's source. A computed value gets the line of its nearest parent key. */
export function spotsOf(source: string): (path: Path) => Spot | undefined {
  const syntax = syntaxOf(source)
  if ('why' in syntax) return () => undefined
  const { file } = syntax
  const top = exported(file)
  return (path) => {
    let value = 'found' in top ? top.found : undefined
    let line: number | undefined
    for (const key of path) {
      const entry = value === undefined ? undefined : entryOf(file, value, key)
      if (entry === undefined) return line === undefined ? undefined : { line, variables: [] }
      line = entry.line ?? line
      value = entry.value
    }
    return line === undefined || value === undefined ? undefined : { line, variables: variablesIn(file, value) }
  }
}

/** Like `spotsOf`, but returns only the line. */
export function linesOf(source: string): (path: Path) => number | undefined {
  const spotOf = spotsOf(source)
  return (path) => spotOf(path)?.line
}

interface Spot {
  line: number
  /** Environment variables that the value depends on. */
  variables: string[]
}

/** Finds uses of `process.env.SITE`, also in constants of the file. */
function variablesIn(file: File, expression: Expression, visited: readonly string[] = []): string[] {
  const names = nodesIn(expression).flatMap((node) => {
    if (node.type === 'Identifier' && !visited.includes(node.name)) {
      const constant = constantOf(file, node.name)
      return constant === undefined ? [] : variablesIn(file, constant.value, [...visited, node.name])
    }
    return node.type === 'MemberExpression' && isEnvironment(node.object) ? (propertyOf(node) ?? []) : []
  })
  return [...new Set(names)]
}

function isEnvironment(node: Node): boolean {
  if (node.type !== 'MemberExpression' || propertyOf(node) !== 'env') return false
  return node.object.type === 'Identifier' && node.object.name === 'process'
}

function propertyOf({ property, computed }: MemberExpression): string | undefined {
  if (property.type === 'StringLiteral') return property.value
  return property.type === 'Identifier' && !computed ? property.name : undefined
}

interface Entry {
  line: number | undefined
  value: Expression
}

function entryOf(file: File, expression: Expression, key: PropertyKey): Entry | undefined {
  const literal = literalOf(file, expression)
  if (literal?.type === 'ArrayExpression') {
    // A spread makes the index of an element unknown.
    if (literal.elements.some((each) => each?.type === 'SpreadElement')) return undefined
    const element = literal.elements[Number(key)] as Expression | null | undefined
    return element ? { line: element.loc?.start.line, value: element } : undefined
  }
  if (literal?.type !== 'ObjectExpression') return undefined
  for (const each of literal.properties.toReversed()) {
    if (each.type === 'SpreadElement') {
      // The last property with the key wins, and an unreadable spread may contain it.
      if (literalOf(file, each.argument) === undefined) return undefined
      const spread = entryOf(file, each.argument, key)
      if (spread !== undefined) return spread
    } else if (each.type === 'ObjectProperty' && propertyKey(each) === String(key)) {
      return { line: each.loc?.start.line, value: each.value as Expression }
    }
  }
  return undefined
}

/** Returns the object or array literal that an expression stands for, also through constants of the same file. */
function literalOf(file: File, expression: Expression): Expression | undefined {
  const inner = unwrapped(expression)
  if (inner.type === 'ObjectExpression' || inner.type === 'ArrayExpression') return inner
  const constant = inner.type === 'Identifier' ? constantOf(file, inner.name) : undefined
  return constant && literalOf(file, constant.value)
}
