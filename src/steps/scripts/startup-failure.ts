import type { ErrorFacts } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { diagnose, type Diagnosis } from '#deployed/service/diagnosis.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { withoutClients } from '#observe/log-without-clients.ts'
import { addressOf } from '#observe/network/peer-connections.ts'
import { journalExcerpt } from './journal-excerpt.ts'

/**
 * Converts the output of report.sh into an error. `hadQuorum` is the state before the change. `isNew`: the member is
 * being added.
 */
export function memberFailure(
  { service, nodes }: Pick<Cluster, 'service' | 'nodes'>,
  { name: host, timeouts }: Node,
  tried: string,
  hadQuorum: boolean,
  { isNew = false } = {},
) {
  // Members that start together may have gained a quorum since, and one of two voters takes the quorum with it.
  const canBeReplaced = hadQuorum && (isNew || nodes.length > 2) ? true : undefined
  const patience = `${Math.round(timeouts.startMs / 1000)} s`
  return ({ stdout, stderr, code }: { stdout: string; stderr: string; code: number }): ErrorFacts => {
    const report = section(stdout, 'report')
    const journal = section(stdout, 'journal')
    const rolledBack = /^#@ rolled-back (healthy|unhealthy|not)$/m.exec(stdout)?.[1]
    if (report === '') return scriptFailure(host, tried, { code, stderr })
    if (/^#@ still-loads$/m.test(stdout))
      return {
        code: 'still-loading',
        message: `the member still loads its data after ${patience}, and keeps running`,
        host,
        tried,
        next: [
          `wait until ${suggest`status`} shows it as healthy, then run the same command again`,
          "to wait longer: ssh: { timeouts: { start: '30m' } } in the inventory",
        ],
      }
    const causeIn = (log: string): Diagnosis | undefined =>
      diagnose(withoutClients(log), { name: host, canBeReplaced, isNew })
    const found = causeIn(`${journal}\n${report}`)
    const hasCrashed = /^ActiveState=(failed|inactive)$/m.test(report) || /^NRestarts=[1-9]/m.test(report)
    const symptom = hasCrashed ? 'its process ended' : `it was not healthy after ${patience}`
    const peers = unreachedPeers(host, stdout)
    return {
      code: peers === undefined ? (found?.code ?? 'start-failed') : 'member-cannot-dial',
      message:
        peers === undefined
          ? `the member did not become healthy: ${found?.reason ?? symptom}`
          : `the member is healthy, but cannot connect to ${peers.names}: ${peers.why?.reason ?? found?.reason ?? 'its connections to them fail'}`,
      host,
      tried,
      answered: journalExcerpt(
        journal,
        report,
        (line) => found !== undefined && causeIn(line)?.reason === found.reason,
      ),
      next: [
        ...[peers?.why ?? found].flatMap((why) => why?.next ?? []),
        // While the others have quorum, a restart costs nothing, and the member may only need a new start.
        ...(hasCrashed || peers !== undefined || rolledBack !== undefined || !hadQuorum || isNew
          ? []
          : [`or restart it: ${suggest`restart --on ${host}`}`]),
        ...(isNew && hadQuorum ? [startOver(host)] : []),
        ...[afterRollback[rolledBack ?? ''] ?? []].flat(),
        `more: journalctl -u ${service.name} on ${host}`,
      ],
    }
  }
}

/** A repeated command would start the new member with the same data, and `restart` refuses a member that is joining. */
function startOver(host: NodeName): string {
  return `to begin again with new data: ${suggest`member remove ${host}`}, enter the node in the inventory again, and run ${suggest`member add ${host}`}`
}

const afterRollback: Partial<Record<string, string>> = {
  healthy: 'it was rolled back to its previous files and is healthy again; no other member was changed',
  unhealthy: 'it was rolled back to its previous files, but is not healthy; check its journal first',
  not: 'it did not start with its previous files either, so the new files were restored',
}

/** Reads the peers to which a member cannot connect from the output of reach-peers.sh. */
function unreachedPeers(host: NodeName, stdout: string): { names: string; why: Diagnosis | undefined } | undefined {
  const names = /^#@ unreached (.+)$/m.exec(stdout)?.[1]?.replaceAll(' ', ', ')
  const address = addressOf(/^#@ dials-from (\S+)$/m.exec(stdout)?.[1] ?? '')
  if (names === undefined) return undefined
  const why = {
    reason: `it connects from ${address}, which is not in its certificate`,
    next: `add '${address}' to nodes.${host}.sans in the inventory, then: ${suggest`up`}`,
  }
  return { names, why: address === '' ? undefined : why }
}

/** Extracts the state for the live view from a line such as `state waiting for peers`. */
export function memberState(line: string): string | undefined {
  return line.startsWith('state ') ? line.slice(6) : undefined
}

function section(stdout: string, name: string): string {
  const lines = stdout.split('\n')
  const begin = lines.indexOf(`#@ ${name}`)
  if (begin === -1) return ''
  const end = lines.findIndex((line, index) => index > begin && line.startsWith('#@ '))
  return lines.slice(begin + 1, end === -1 ? undefined : end).join('\n')
}
