import type { Node } from '@babel/types'

import { quoted } from '../network/address.ts'
import { propertyKey, lineOf, nodesIn, syntaxOf } from './syntax.ts'

/** A generated file can repeat thousands of keys. */
const maxShown = 10

/** Warns of keys that stand twice in one object, as after copying a line. JavaScript and JSON silently use the last. */
export function repeatedKeys(source: string): string[] {
  const syntax = syntaxOf(source)
  if ('why' in syntax) return []
  const warnings = nodesIn(syntax.file).flatMap((node) => {
    if (node.type !== 'ObjectExpression') return []
    const properties = node.properties.filter((each) => each.type === 'ObjectProperty')
    return [...Map.groupBy(properties, propertyKey)].flatMap(([key, same]) =>
      key === undefined || same.length === 1 ? [] : [warningOf(key, same)],
    )
  })
  const more = warnings.length - maxShown
  return more > 1 ? [...warnings.slice(0, maxShown), `${more} more keys are set several times`] : warnings
}

function warningOf(key: string, properties: readonly Node[]): string {
  const lines = [...new Set(properties.map(lineOf))]
  const shown = lines.length > maxShown ? [...lines.slice(0, 2), `${lines.length - 2} more lines`] : lines
  const times = lines.length === 1 ? ` ${properties.length} times` : ''
  const name = /^[\w.-]+$/.test(key) ? key : quoted(key)
  return `${name} is set${times} in ${shown.join(' and ')}, and only the last one counts: merge them, or rename one`
}
