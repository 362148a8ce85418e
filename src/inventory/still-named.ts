import type { Cluster } from './model.ts'
import { canonicalAddress } from './network/address.ts'

/** Finds old addresses that an edited inventory still contains, for example in comments, with their line numbers. */
export function stillNamed(
  text: string,
  outdated: readonly string[],
  edited: Cluster,
): { name: string; lines: number[] }[] {
  const inUse = new Set(
    edited.nodes.flatMap(({ name, peer, client, ssh }) => [
      name,
      peer.address,
      client.address,
      canonicalAddress(ssh.host),
    ]),
  )
  const names = new Set(outdated.filter(isSearchable))
  return [...names]
    .filter((name) => !inUse.has(canonicalAddress(name)))
    .map((name) => ({ name, lines: linesNaming(text, name) }))
    .filter(({ lines }) => lines.length > 0)
}

/** Skips names without a dot, as they may be normal words, and loopback addresses, as every host has them. */
function isSearchable(text: string): boolean {
  return /[.:]/.test(text) && !/^(127\.|::1$)/.test(text)
}

function linesNaming(text: string, name: string): number[] {
  // Match only whole addresses, so that 10.0.0.1 is not found in 10.0.0.12.
  const [before, behind] = name.includes(':') ? ['[\\w.:-]', '[\\w:]|\\.\\w'] : ['[\\w.-]', '\\w|\\.\\w']
  const word = new RegExp(`(?<!${before})${RegExp.escape(name)}(?!${behind})`, 'i')
  return text.split('\n').flatMap((line, index) => (word.test(line) ? [index + 1] : []))
}
