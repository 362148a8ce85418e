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
import { constantOf, exported, importedFrom, propertyKey, lineOf, unwrapped, type ObjectMember } from './syntax.ts'

export type Key = string | number
export type Literal = StringLiteral | NumericLiteral | TemplateLiteral

/**
 * How the TypeScript source of an inventory sets a value, which decides whether a command can edit it:
 * - `literal`: it is written as a string or number.
 * - `missing`: it is not set. `object` is the innermost object on the path, and `rest` the keys that it lacks.
 * - `computed`: it cannot be edited safely, for the reason `why`.
 *
 * `through` names the constants on the way to the value, such as `nodes` in `export default { nodes }`.
 */
export type WrittenValue =
  | { kind: 'literal'; literal: Literal; through: string[] }
  | { kind: 'missing'; object: ObjectExpression; rest: Key[]; through: string[] }
  | { kind: 'computed'; why: string }

/** Finds the value at a path such as `['nodes', 'node1', 'address']` in the syntax tree of an inventory. */
export function whereWritten(file: File, path: readonly Key[]): WrittenValue {
  const lookup = followPath(file, path)
  if ('why' in lookup) return { kind: 'computed', why: lookup.why }
  if ('object' in lookup) return { kind: 'missing', ...lookup }
  const name = pathText(path)
  const value = resolveExpression(file, lookup.found, name, lookup.through)
  if ('why' in value) return { kind: 'computed', why: value.why }
  if (!isLiteral(value.found))
    return { kind: 'computed', why: `${name} is computed, not written as a string or number (${lineOf(value.found)})` }
  return { kind: 'literal', literal: value.found, through: lookup.through }
}

/**
 * Finds the property or list element at a path, whatever its value. Returns all `entries` of its parent, and its index
 * (`at`) among them.
 */
export function propertyWritten(
  file: File,
  path: readonly Key[],
): { entries: readonly (ObjectMember | Expression)[]; at: number; through: string[] } | { why: string } {
  const name = pathText(path)
  const lookup = followPath(file, path.slice(0, -1))
  if ('why' in lookup) return lookup
  if ('object' in lookup) return { why: `${name} is not set there` }
  const holder = resolveExpression(file, lookup.found, `the parent of ${name}`, lookup.through)
  if ('why' in holder) return holder
  const parent = holder.found
  const key = path.at(-1)
  if (parent.type === 'ArrayExpression' && typeof key === 'number') {
    const listElement = element(parent, key, name)
    return 'why' in listElement
      ? listElement
      : { entries: parent.elements.filter((each) => each !== null), at: key, through: lookup.through }
  }
  if (parent.type !== 'ObjectExpression') return { why: `the parent of ${name} is computed (${lineOf(parent)})` }
  const at = parent.properties.findLastIndex((each) => each.type !== 'SpreadElement' && propertyKey(each) === key)
  if (at === -1) return { why: `${name} is not set there (${lineOf(parent)})` }
  return { entries: parent.properties, at, through: lookup.through }
}

export function valueOf(literal: Literal): string | number {
  return literal.type === 'TemplateLiteral' ? (literal.quasis[0]?.value.cooked ?? '') : literal.value
}

/** Follows the path key by key, as far as it exists. */
function followPath(
  file: File,
  path: readonly Key[],
): { found: Expression; through: string[] } | (Missing & { rest: Key[]; through: string[] }) | { why: string } {
  const top = exported(file)
  if ('why' in top) return top
  let current: Expression = top.found
  const through: string[] = []
  for (const [index, key] of path.entries()) {
    const name = pathText(path.slice(0, index + 1))
    const holder = resolveExpression(file, current, `the parent of ${name}`, through)
    if ('why' in holder) return holder
    const inner = childAt(file, holder.found, key, name)
    if ('object' in inner) return { object: inner.object, rest: path.slice(index), through }
    if ('why' in inner) return inner
    current = inner.found
  }
  return { found: current, through }
}

type Lookup<T> = { found: T } | { why: string }
interface Missing {
  object: ObjectExpression
}

/**
 * Unwraps an expression, and follows constants of the same file, whose names it appends to `through`. `name` describes
 * the value in messages.
 */
function resolveExpression(file: File, expression: Expression, name: string, through: string[]): Lookup<Expression> {
  const inner = unwrapped(expression)
  if (inner.type === 'CallExpression') return { why: `${name} is computed (${lineOf(inner)})` }
  if (inner.type !== 'Identifier') return { found: inner }
  const constant = constantOf(file, inner.name)
  const from = importedFrom(file, inner.name)
  const reference = `${inner.name} (${lineOf(inner)})`
  if (from !== undefined) return { why: `${name} is ${reference}, which comes from '${from}'` }
  if (constant === undefined || through.includes(inner.name)) return { why: `${name} is computed: ${reference}` }
  if (constant.isExported) return { why: `${name} is ${reference}, which other files may use: it is exported` }
  through.push(inner.name)
  return resolveExpression(file, constant.value, name, through)
}

function isLiteral(expression: Expression): expression is Literal {
  if (expression.type === 'TemplateLiteral') return expression.expressions.length === 0
  return expression.type === 'StringLiteral' || expression.type === 'NumericLiteral'
}

function childAt(file: File, holder: Expression, key: Key, name: string): Lookup<Expression> | Missing {
  if (holder.type === 'ObjectExpression' && typeof key === 'string') return property(file, holder, key, name)
  if (holder.type === 'ArrayExpression' && typeof key === 'number') return element(holder, key, name)
  return { why: `the parent of ${name} is computed (${lineOf(holder)})` }
}

function element({ elements }: ArrayExpression, index: number, name: string): Lookup<Expression> {
  const spread = elements.slice(0, index + 1).find((each) => each?.type === 'SpreadElement')
  if (spread) return { why: `${name} may come from a spread in the list (${lineOf(spread)})` }
  const item = elements[index]
  return item ? { found: item as Expression } : { why: `${name} is not set there` }
}

function property(file: File, object: ObjectExpression, key: string, name: string): Lookup<Expression> | Missing {
  const index = object.properties.findLastIndex((each) => each.type !== 'SpreadElement' && propertyKey(each) === key)
  const match = object.properties[index]
  const overriding = object.properties.slice(index + 1).find((each) => mayHold(file, each, key))
  if (overriding !== undefined) {
    const how = overriding.type === 'SpreadElement' ? 'a spread in the object' : 'a computed key'
    return { why: `${name} may come from ${how} (${lineOf(overriding)})` }
  }
  if (match === undefined) return { object }
  if (match.type !== 'ObjectProperty') return { why: `${name} is computed by a function (${lineOf(match)})` }
  return { found: match.value as Expression }
}

/**
 * Whether a property may set the key. A computed key always may. So may a spread, unless its object is written in the
 * same file and lacks the key.
 */
function mayHold(file: File, each: ObjectMember, key: string): boolean {
  if (each.type !== 'SpreadElement') return (propertyKey(each) ?? key) === key
  const spread = resolveExpression(file, each.argument, '', [])
  if ('why' in spread || spread.found.type !== 'ObjectExpression') return true
  return spread.found.properties.some((inner) => mayHold(file, inner, key))
}
