import type { ProbeOutput } from '#engine/playbook.ts'
import { parseEndpointStatus, parseMemberList } from '#etcd/etcdctl-output.ts'
import type { ObservedEtcd } from '../state.ts'
import { loginIn, wantsUser } from './login.ts'

/**
 * `mainPid` is the process that the probe of the host has found just before, or 0. Only that process can count as
 * healthy: the steps would otherwise accept a member whose settings they have not seen.
 */
export function readEtcd(output: ProbeOutput | undefined, mainPid?: string): ObservedEtcd | undefined {
  // These lines are about the files of the member, which are also read while it is stopped.
  if (output === undefined || output.stdout.replaceAll(/^(?:v2|stored) .*/gm, '').trim() === '') return undefined
  const answer = (name: string): { text: string; code: number } => {
    const lines = output.stdout.split('\n').filter((line) => line.startsWith(`${name} `))
    const texts = lines.map((line) => line.slice(name.length + 1))
    const exit = texts.findLast((line) => line.startsWith('exit '))
    return {
      text: texts
        .filter((line) => line !== exit)
        .join('\n')
        .trim(),
      code: Number(exit?.slice(5) ?? -1),
    }
  }
  const [health, members, status] = [answer('health'), answer('members'), answer('status')]
  const withoutQuorum = answer('serializable')
  const tookMs = Number(/^took (\d+)$/m.exec(withoutQuorum.text)?.[1])
  const list = members.code === 0 ? parseMemberList(lastLine(members.text)) : undefined
  const endpoint = status.code === 0 ? parseEndpointStatus(lastLine(status.text)) : undefined
  // etcd 3.3 lists its alarms in the format in which later releases include them in the status.
  const alarms = answer('alarms')
  const listed = alarms.code === 0 ? alarms.text.split('\n').filter((line) => line.includes('alarm:')) : []
  const login = loginIn(output.stdout)
  const isRefused = health.code !== 0 && wantsUser(health.text)
  const serves = health.code === 0 || isRefused
  const asked = answer('process').text
  const hasJustStarted = serves && asked !== '' && mainPid !== undefined && (mainPid === '0' || asked !== mainPid)
  const trouble = health.code === 0 ? '' : health.text
  return {
    healthy: serves && !hasJustStarted,
    ...(isRefused && { wantsUser: true }),
    ...(login && { login }),
    ...(answer('watch').text.includes('etcdserver: no leader') && { lacksLeader: true }),
    peerConnections: answer('connected')
      .text.split('\n')
      .filter((line) => line !== ''),
    ...(withoutQuorum.code > 0 && tookMs < silenceMs ? { refusesReads: true } : {}),
    ...(withoutQuorum.code === 0 || wantsUser(withoutQuorum.text) ? { answers: true } : {}),
    ...(alarms.code > 0 ? { hidesAlarms: true } : {}),
    status: endpoint && { ...endpoint, errors: [...endpoint.errors, ...listed] },
    members: list?.members,
    clusterId: endpoint?.clusterId ?? list?.clusterId,
    trouble: hasJustStarted ? 'it started while its host was read' : trouble,
  }
}

/** A little less than the timeout of etcdctl_soon: a failure before this limit was an answer. */
const silenceMs = 1900

/** etcdctl may warn before its JSON. */
function lastLine(text: string): string {
  return text.split('\n').findLast((line) => line.startsWith('{') || line.startsWith('[')) ?? ''
}
