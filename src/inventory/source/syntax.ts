import { parse } from '@babel/parser'
import type { Expression, File, Node, ObjectExpression } from '@babel/types'

export function syntaxOf(source: string): { file: File } | { why: string } {
  try {
    return { file: parse(source, { sourceType: 'module', plugins: ['typescript'] }) }
  } catch (error) {
    return { why: `the file is not plain TypeScript: ${(error as Error).message}` }
  }
}

/** Returns the expression that the file exports as the inventory. */
export function exported({ program }: File): { found: Expression } | { why: string } {
  const statement = program.body.find((each) => each.type === 'ExportDefaultDeclaration')
  if (statement === undefined) return { why: 'the file has no export default' }
  const { declaration } = statement
  const isFunctionOrClass = ['FunctionDeclaration', 'ClassDeclaration', 'TSDeclareFunction'].includes(declaration.type)
  return isFunctionOrClass ? { why: 'a function makes the inventory' } : { found: declaration as Expression }
}

/** Removes `defineInventory(…)`, `as const` and `satisfies` around an expression, as they do not change its value. */
export function unwrapped(expression: Expression): Expression {
  switch (expression.type) {
    case 'CallExpression': {
      const [argument] = expression.arguments
      const isDefineInventory = expression.callee.type === 'Identifier' && expression.callee.name === 'defineInventory'
      return isDefineInventory && argument !== undefined ? unwrapped(argument as Expression) : expression
    }
    case 'TSAsExpression':
    case 'TSSatisfiesExpression':
    case 'TSNonNullExpression':
    case 'TSTypeAssertion':
      return unwrapped(expression.expression)
    default:
      return expression
  }
}

export interface Constant {
  value: Expression
  /** Other files may use it too. */
  isExported: boolean
}

/** Returns the value of a `const` at the top level of the file. */
export function constantOf({ program }: File, name: string): Constant | undefined {
  for (const statement of program.body) {
    const isExported = statement.type === 'ExportNamedDeclaration'
    const declaration = isExported ? statement.declaration : statement
    if (declaration?.type !== 'VariableDeclaration' || declaration.kind !== 'const') continue
    const declarator = declaration.declarations.find(({ id }) => id.type === 'Identifier' && id.name === name)
    if (declarator?.init) return { value: declarator.init, isExported }
  }
  return undefined
}

export type ObjectMember = ObjectExpression['properties'][number]

/** Returns undefined for a computed key. */
export function propertyKey({ key, computed }: Exclude<ObjectMember, { type: 'SpreadElement' }>): string | undefined {
  if (key.type === 'StringLiteral' || key.type === 'NumericLiteral') return String(key.value)
  return key.type === 'Identifier' && !computed ? key.name : undefined
}

export function importedFrom({ program }: File, name: string): string | undefined {
  const statement = program.body.find(
    (each) => each.type === 'ImportDeclaration' && each.specifiers.some(({ local }) => local.name === name),
  )
  return statement?.type === 'ImportDeclaration' ? statement.source.value : undefined
}

/** Counts the uses of a constant besides its declaration. Another variable with the same name counts too. */
export function usesOf(file: File, name: string): number {
  return nodesIn(file).filter((node) => node.type === 'Identifier' && node.name === name).length - 1
}

/** Returns all nodes except names of properties: `a.ip` and `{ ip: 1 }` do not use a constant `ip`. */
export function nodesIn(root: Node): Node[] {
  const nodes: Node[] = []
  // No recursion, as a long chain of calls or operators would overflow the stack.
  const waiting = [root]
  for (let node = waiting.pop(); node !== undefined; node = waiting.pop()) {
    nodes.push(node)
    const isComputed = 'computed' in node && node.computed
    const inner = Object.entries(node).flatMap(([key, value]: [string, unknown]) =>
      /comments$/i.test(key) || (!isComputed && (key === 'key' || key === 'property')) ? [] : value,
    )
    for (const each of inner.toReversed()) if (isNode(each)) waiting.push(each)
  }
  return nodes
}

export function lineOf({ loc }: Node): string {
  return `line ${loc?.start.line}`
}

export function span({ start, end }: Pick<Node, 'start' | 'end'>): { start: number; end: number } {
  return { start: start ?? 0, end: end ?? 0 }
}

function isNode(value: unknown): value is Node {
  return typeof value === 'object' && value !== null && 'type' in value && typeof value.type === 'string'
}
