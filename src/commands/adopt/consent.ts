import { refusedError } from '../../errors.ts'
import type { Cluster } from '../../inventory/model.ts'
import { confirmedOr } from '../../session/confirm.ts'
import type { Session } from '../../session/session.ts'
import { accessOption, differenceLines, type Difference } from './differences.ts'

export interface ConsentOptions {
  allowAccessChanges?: true
  json?: true
}

/** Prints the differences, and asks if one of them changes who may connect, or where. `--yes` does not answer that question. */
export async function askForConsent(
  { ask, answer, emit }: Session,
  differences: readonly Difference[],
  options: ConsentOptions,
  command: string,
): Promise<void> {
  const lines = differenceLines(differences)
  if (options.json === true) for (const message of lines) emit({ type: 'note', message })
  else answer(`${lines.join('\n')}\n`)
  const subjects = [...new Set(differences.flatMap(({ access, subject }) => (access === undefined ? [] : [subject])))]
  if (subjects.length === 0 || options.allowAccessChanges === true) return
  const message = `the conversion changes who may connect, or where (${subjects.join('; ')})`
  const lacksKey = differences.some(({ after }) => after.includes('a new CA'))
  const next = [
    ...(lacksKey ? ['if you have the key of the CA, no new one is needed: add --ca-cert FILE --ca-key FILE'] : []),
    'to keep the present state, correct the inventory or the running members, if possible: docs/adopt.md#differences',
    `to accept the changes: ${command}`,
  ]
  const question = `The conversion changes who may connect, or where (${subjects.join('; ')}). Accept that?`
  await confirmedOr(
    ask,
    { question, flag: accessOption },
    refusedError({ message: `${message}; no member was changed`, next }),
  )
}

/** Marks the changes that the user has accepted, so that the check after each member does not roll them back. */
export function withAccepted(cluster: Cluster, differences: readonly Difference[]): Cluster {
  const nodes = cluster.nodes.map((node) => {
    const has = (kind: Difference['access']): boolean =>
      differences.some(({ member, access }) => member === node.name && access === kind)
    const accepted = { sockets: has('sockets'), clients: has('clients') }
    return node.found === undefined ? node : { ...node, found: { ...node.found, accepted } }
  })
  return { ...cluster, nodes }
}
