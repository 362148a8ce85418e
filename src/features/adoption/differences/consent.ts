import { refusedError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import type { Cluster } from '#inventory/model.ts'
import { confirmedOr } from '#session/confirm.ts'
import type { Session } from '#session/session.ts'
import { differenceLines } from './difference-lines.ts'
import { accessOption, newCa, type AdoptionDifference } from './differences.ts'

export interface ConsentOptions {
  allowAccessChanges?: true
}

/**
 * Prints what changes when etcd-deploy takes the members over from another tool (the conversion). If that changes who
 * may connect, or where, asks for consent, for which `--yes` is not enough. `command` is the command line that gives
 * this consent, for the advice in a refusal.
 */
export async function confirmDifferences(
  { ask, cluster, emit }: Pick<Session, 'ask' | 'cluster' | 'emit'>,
  differences: readonly AdoptionDifference[],
  options: ConsentOptions,
  command: string,
): Promise<void> {
  const [heading = '', ...lines] = differenceLines(differences, cluster.nodes.length)
  emit({ type: 'note', message: heading, lines })
  const subjects = [...new Set(differences.flatMap(({ access, subject }) => (access === undefined ? [] : [subject])))]
  if (subjects.length === 0 || options.allowAccessChanges === true) return
  const message = `the conversion changes who may connect, or where (${subjects.join('; ')})`
  // A new CA is added if the key of the present one is unknown. Only `adopt --convert` has options to name that key.
  const lacksKey = command.includes('--convert') && differences.some(({ after }) => after.includes(newCa))
  const next = [
    ...(lacksKey ? ['if you have the key of the CA, no new one is needed: add --ca-cert FILE --ca-key FILE'] : []),
    `to keep the present state, correct the inventory or the running members, if possible: ${manual('docs/adopt.md#differences')}`,
    `to accept the changes: ${command}`,
  ]
  const question = `The conversion changes who may connect, or where (${subjects.join('; ')}). Accept that?`
  await confirmedOr(
    ask,
    { question, flag: accessOption },
    refusedError({ code: 'access-changes', message: `${message}; no member was changed`, next }),
  )
}

/** Marks the changes that the user has accepted, so that the check after each member does not roll them back. */
export function withAccepted(cluster: Cluster, differences: readonly AdoptionDifference[]): Cluster {
  const nodes = cluster.nodes.map((node) => {
    const has = (kind: AdoptionDifference['access']): boolean =>
      differences.some(({ member, access }) => member === node.name && access === kind)
    // A changed rule for peers does not affect existing clients. Nor does an additional CA, where the text `after` is
    // that of `now` followed by the new CA. So neither counts here.
    const clients = differences.some(
      ({ member, access, subject, now: current, after }) =>
        member === node.name &&
        access === 'clients' &&
        !subject.includes('peer') &&
        !(after.includes(newCa) && after.startsWith(current)),
    )
    const accepted = { sockets: has('sockets'), clients }
    // `found` describes a member that the previous tool still runs.
    return node.found === undefined ? node : { ...node, found: { ...node.found, accepted } }
  })
  return { ...cluster, nodes }
}
