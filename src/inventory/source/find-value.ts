import type {
  ArrayExpression,
  Expression,
  File,
  NumericLiteral,
  ObjectExpression,
  StringLiteral,
  TemplateLiteral,
} from '@babel/types'

import { pathText } from '../mistakes/describe.ts'
import { constantOf, exported, importedFrom, keyOf, lineOf, unwrapped, type Member } from './syntax.ts'

export type Key = string | number
export type Literal = StringLiteral | NumericLiteral | TemplateLiteral

/**
 * Describes how the source sets a value. `through` names the constants that lead to it. The kind `missing` means that
 * `object` exists, but lacks the `rest` of the path.
 */
export type Written =
  | { kind: 'literal'; literal: Literal; through: string[] }
  | { kind: 'missing'; object: ObjectExpression; rest: Key[]; through: string[] }
  | { kind: 'computed'; why: string }

/** Finds the value at a path of the inventory in its source. */
export function whereWritten(file: File, path: readonly Key[]): Written {
  const way = wayTo(file, path)
  if ('why' in way) return { kind: 'computed', why: way.why }
  if ('object' in way) return { kind: 'missing', ...way }
  const name = pathText(path)
  const value = plain(file, way.found, name, way.through)
  if ('why' in value) return { kind: 'computed', why: value.why }
  if (!isLiteral(value.found))
    return { kind: 'computed', why: `${name} is computed, not written as a string or number (${lineOf(value.found)})` }
  return { kind: 'literal', literal: value.found, through: way.through }
}

/** Finds the property or list element at a path, whatever its value. Returns its parent's entries and its index. */
export function propertyWritten(
  file: File,
  path: readonly Key[],
): { entries: readonly (Member | Expression)[]; at: number; through: string[] } | { why: string } {
  const name = pathText(path)
  const way = wayTo(file, path.slice(0, -1))
  if ('why' in way) return way
  if ('object' in way) return { why: `${name} is not set there` }
  const holder = plain(file, way.found, `the parent of ${name}`, way.through)
  if ('why' in holder) return holder
  const object = holder.found
  const key = path.at(-1)
  if (object.type === 'ArrayExpression' && typeof key === 'number') {
    const found = element(object, key, name)
    return 'why' in found
      ? found
      : { entries: object.elements.filter((each) => each !== null), at: key, through: way.through }
  }
  if (object.type !== 'ObjectExpression') return { why: `the parent of ${name} is computed (${lineOf(object)})` }
  const at = object.properties.findLastIndex((each) => each.type !== 'SpreadElement' && keyOf(each) === key)
  if (at === -1) return { why: `${name} is not set there (${lineOf(object)})` }
  return { entries: object.properties, at, through: way.through }
}

export function valueOf(literal: Literal): string | number {
  return literal.type === 'TemplateLiteral' ? (literal.quasis[0]?.value.cooked ?? '') : literal.value
}

/** Follows the path key by key, as far as it exists. */
function wayTo(
  file: File,
  path: readonly Key[],
): { found: Expression; through: string[] } | (Missing & { rest: Key[]; through: string[] }) | { why: string } {
  const top = exported(file)
  if ('why' in top) return top
  let found: Expression = top.found
  const through: string[] = []
  for (const [index, key] of path.entries()) {
    const name = pathText(path.slice(0, index + 1))
    const holder = plain(file, found, `the parent of ${name}`, through)
    if ('why' in holder) return holder
    const inner = member(file, holder.found, key, name)
    if ('object' in inner) return { object: inner.object, rest: path.slice(index), through }
    if ('why' in inner) return inner
    found = inner.found
  }
  return { found, through }
}

type Lookup<T> = { found: T } | { why: string }
interface Missing {
  object: ObjectExpression
}

/** Unwraps an expression, and follows constants of the same file. */
function plain(file: File, expression: Expression, name: string, through: string[]): Lookup<Expression> {
  const found = unwrapped(expression)
  if (found.type === 'CallExpression') return { why: `${name} is computed (${lineOf(found)})` }
  if (found.type !== 'Identifier') return { found }
  const constant = constantOf(file, found.name)
  const from = importedFrom(file, found.name)
  const place = `${found.name} (${lineOf(found)})`
  if (from !== undefined) return { why: `${name} is ${place}, which comes from '${from}'` }
  if (constant === undefined || through.includes(found.name)) return { why: `${name} is computed: ${place}` }
  if (constant.isExported) return { why: `${name} is ${place}, which other files may use: it is exported` }
  through.push(found.name)
  return plain(file, constant.value, name, through)
}

function isLiteral(expression: Expression): expression is Literal {
  if (expression.type === 'TemplateLiteral') return expression.expressions.length === 0
  return expression.type === 'StringLiteral' || expression.type === 'NumericLiteral'
}

function member(file: File, holder: Expression, key: Key, name: string): Lookup<Expression> | Missing {
  if (holder.type === 'ObjectExpression' && typeof key === 'string') return property(file, holder, key, name)
  if (holder.type === 'ArrayExpression' && typeof key === 'number') return element(holder, key, name)
  return { why: `the parent of ${name} is computed (${lineOf(holder)})` }
}

function element({ elements }: ArrayExpression, index: number, name: string): Lookup<Expression> {
  const spread = elements.slice(0, index + 1).find((each) => each?.type === 'SpreadElement')
  if (spread) return { why: `${name} may come from a spread in the list (${lineOf(spread)})` }
  const found = elements[index]
  return found ? { found: found as Expression } : { why: `${name} is not set there` }
}

function property(file: File, object: ObjectExpression, key: string, name: string): Lookup<Expression> | Missing {
  const at = object.properties.findLastIndex((each) => each.type !== 'SpreadElement' && keyOf(each) === key)
  const found = object.properties[at]
  const winner = object.properties.slice(at + 1).find((each) => mayHold(file, each, key))
  if (winner !== undefined) {
    const how = winner.type === 'SpreadElement' ? 'a spread in the object' : 'a computed key'
    return { why: `${name} may come from ${how} (${lineOf(winner)})` }
  }
  if (found === undefined) return { object }
  if (found.type !== 'ObjectProperty') return { why: `${name} is computed by a function (${lineOf(found)})` }
  return { found: found.value as Expression }
}

/** Returns true if a property may set the key. A spread always may, unless its object is written in the same file. */
function mayHold(file: File, each: Member, key: string): boolean {
  if (each.type !== 'SpreadElement') return (keyOf(each) ?? key) === key
  const spread = plain(file, each.argument, '', [])
  if ('why' in spread || spread.found.type !== 'ObjectExpression') return true
  return spread.found.properties.some((inner) => mayHold(file, inner, key))
}
