import { quoteIfNeeded } from '#base/quote.ts'
import { loadInventory } from '#inventory/load.ts'
import type { HostOutputOptions } from '#session/host-output-session.ts'

/** Returns an error if the command begins with a node's name: `--on node1 node2 uptime` would run `node2` on node1. */
export async function nodeAsCommand(
  words: readonly string[],
  { inventory, on: selectedNodes = '' }: HostOutputOptions,
): Promise<string | undefined> {
  // Ignore an invalid inventory here. The session reports it later.
  const cluster = await loadInventory(inventory).catch(() => undefined)
  const isNode = (name: string): boolean => cluster?.nodes.some((node) => node.name === name) === true
  const start = words.findIndex((word) => namesIn(word).length === 0 || !namesIn(word).every(isNode))
  if (start === 0) return undefined
  const [nodes, command] = start === -1 ? [words, ['COMMAND']] : [words.slice(0, start), words.slice(start)]
  return [
    `error: the command begins with ${words[0]}, which names a node`,
    `to select nodes, write: --on ${[selectedNodes, ...nodes].flatMap(namesIn).join(',')} -- ${lineOf(command)}`,
    `to run a program of that name, write: -- ${lineOf(words)}`,
  ].join('\n')
}

function namesIn(list: string): string[] {
  return list.split(',').filter((name) => name !== '')
}

function lineOf(words: readonly string[]): string {
  return words.map((word) => quoteIfNeeded(word)).join(' ')
}
