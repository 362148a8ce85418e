import type { ErrorFacts } from '#base/errors.ts'
import { plainWord } from '#base/plain-word.ts'
import { suggest } from '#base/suggest.ts'
import { diagnoseFailedStart, type Diagnosis } from '#deployed/service/diagnosis.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { withoutClients } from '#observe/log-without-clients.ts'
import { kernelAddressText } from '#observe/network/peer-connections.ts'
import { withoutStartQuestions } from '#observe/network/start-questions.ts'
import { journalExcerpt } from './journal-excerpt.ts'

/**
 * Returns a function that explains a failed start or restart of a member from the output of report.sh, in which lines
 * that begin with `#@` mark sections and facts. `hadQuorum` is the state before the change. `isNew` means that the
 * member is being added.
 */
export function memberFailure(
  { service, nodes }: Pick<Cluster, 'service' | 'nodes'>,
  { name: host, timeouts }: Node,
  tried: string,
  hadQuorum: boolean,
  { isNew = false } = {},
) {
  // Whether the diagnosis may advise `member replace`, which needs a quorum of the other members. It is undefined
  // (unknown) if there was no quorum before the change, as members that start together may have gained one since. It is
  // also undefined for an existing member of a cluster of two, whose failure loses the quorum.
  const canBeReplaced = hadQuorum && (isNew || nodes.length > 2) ? true : undefined
  const timeoutText = `${Math.round(timeouts.startMs / 1000)} s`
  return ({ stdout, stderr, code }: { stdout: string; stderr: string; code: number }): ErrorFacts => {
    const report = section(stdout, 'report')
    const journal = withoutStartQuestions(section(stdout, 'journal'))
    const rolledBack = /^#@ rolled-back (healthy|unhealthy|not)$/m.exec(stdout)?.[1]
    const downUnits = /^#@ dependents-down (.+)$/m.exec(stdout)?.[1]?.split(' ').map(plainWord)
    if (report === '' && downUnits !== undefined) return dependentsDown(host, downUnits, stderr)
    // Without a report, the script has failed for another reason than the member's start.
    if (report === '') return scriptFailure(host, tried, { code, stderr })
    if (/^#@ still-loads$/m.test(stdout))
      return {
        code: 'still-loading',
        message: `the member still loads its data after ${timeoutText}, and keeps running`,
        host,
        tried,
        next: [
          `wait until ${suggest`status`} shows it as healthy, then run the same command again`,
          "to wait longer: ssh: { timeouts: { start: '30m' } } in the inventory",
        ],
      }
    const causeIn = (log: string): Diagnosis | undefined =>
      diagnoseFailedStart(withoutClients(log), { name: host, canBeReplaced, isNew })
    const diagnosis = causeIn(`${journal}\n${report}`)
    const hasCrashed = /^ActiveState=(failed|inactive)$/m.test(report) || /^NRestarts=[1-9]/m.test(report)
    const symptom = hasCrashed ? 'its process ended' : `it was not healthy after ${timeoutText}`
    const unreached = unreachedPeers(host, stdout)
    return {
      code: unreached === undefined ? (diagnosis?.code ?? 'start-failed') : 'member-cannot-dial',
      message:
        unreached === undefined
          ? `the member did not become healthy: ${diagnosis?.reason ?? symptom}`
          : `the member is healthy, but cannot connect to ${unreached.names}: ${unreached.why?.reason ?? diagnosis?.reason ?? 'its connections to them fail'}`,
      host,
      tried,
      answered: journalExcerpt(
        journal,
        report,
        (line) => diagnosis !== undefined && causeIn(line)?.reason === diagnosis.reason,
      ),
      next: [
        ...[unreached?.why ?? diagnosis].flatMap((why) => why?.next ?? []),
        // Suggest a restart only for an existing member that runs but hangs, while the others have quorum: it then
        // costs nothing, and may be all that the member needs.
        ...(hasCrashed || unreached !== undefined || rolledBack !== undefined || !hadQuorum || isNew
          ? []
          : [`or restart it: ${suggest`restart --on ${host}`}`]),
        ...(isNew && hadQuorum ? [startOverAdvice(host)] : []),
        ...[afterRollback[rolledBack ?? ''] ?? []].flat(),
        `more: journalctl -u ${service.name} on ${host}`,
      ],
    }
  }
}

function dependentsDown(host: NodeName, units: string[], stderr: string): ErrorFacts {
  return {
    code: 'dependent-unit-down',
    message: `the member is healthy, but these units were stopped with it, and did not start again: ${units.join(', ')}`,
    host,
    tried: `systemctl start ${units.join(' ')}`,
    answered: stderr.trim() || 'it ended right after its start',
    next: [
      `find the cause: ${suggest`exec --sudo --on ${host} -- systemctl status ${units}`}`,
      'repair and start it, then run the same command again',
    ],
  }
}

/**
 * The advice for a new member that has failed. Repeating the command would start it with the same data, and `restart`
 * refuses a member that is joining.
 */
function startOverAdvice(host: NodeName): string {
  return `to begin again with new data: ${suggest`member remove ${host}`}, enter the node in the inventory again, and run ${suggest`member add ${host}`}`
}

/** The text for each outcome of the script's attempt to start the member with its previous files. */
const afterRollback: Partial<Record<string, string>> = {
  healthy: 'it was rolled back to its previous files and is healthy again; no other member was changed',
  unhealthy: 'it was rolled back to its previous files, but is not healthy; check its journal first',
  not: 'it did not start with its previous files either, so the new files were restored',
}

/** Reads the peers to which a member cannot connect from the output of reach-peers.sh. */
function unreachedPeers(host: NodeName, stdout: string): { names: string; why: Diagnosis | undefined } | undefined {
  const names = /^#@ unreached (.+)$/m.exec(stdout)?.[1]?.replaceAll(' ', ', ')
  const address = kernelAddressText(/^#@ dials-from (\S+)$/m.exec(stdout)?.[1] ?? '')
  if (names === undefined) return undefined
  const why = {
    reason: `it connects from ${address}, which is not in its certificate`,
    next: `add '${address}' to nodes.${host}.sans in the inventory, then: ${suggest`up`}`,
  }
  return { names, why: address === '' ? undefined : why }
}

/** Extracts the state for the live view from a line such as `state waiting for peers`. */
export function memberState(line: string): string | undefined {
  return line.startsWith('state ') ? line.slice('state '.length) : undefined
}

function section(stdout: string, name: string): string {
  const lines = stdout.split('\n')
  const begin = lines.indexOf(`#@ ${name}`)
  if (begin === -1) return ''
  const end = lines.findIndex((line, index) => index > begin && line.startsWith('#@ '))
  return lines.slice(begin + 1, end === -1 ? undefined : end).join('\n')
}
