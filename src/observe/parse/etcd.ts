import type { ProbeOutput } from '#engine/playbook.ts'
import { parseEndpointStatus, parseMemberList } from '#etcd/etcdctl-output.ts'
import { canonicalAddress } from '#inventory/network/address.ts'
import { canonicalIp } from '#pki/sans.ts'
import type { ObservedEtcd, ResolvedName } from '../state.ts'
import { loginIn, wantsUser } from './login.ts'

/**
 * Parses the output of probe/etcd.sh, which asks a member with etcdctl. Each line begins with the name of the request
 * that it answers, as in `health exit 0`. Returns undefined if the member does not run. `mainPid` is the process whose
 * settings another script has read just before, or '0' for none. Only that process can count as healthy: a command
 * would otherwise accept a member whose settings it has not seen.
 */
export function readEtcd(output: ProbeOutput | undefined, mainPid?: string): ObservedEtcd | undefined {
  // The lines `v2 …` and `stored …` are about the member's files, and are printed even while it is stopped.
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
  const health = answer('health')
  const members = answer('members')
  const status = answer('status')
  // `health` is a read through the quorum. Only if it fails, the script tries a serializable read, which needs none.
  const withoutQuorum = answer('serializable')
  const tookMs = Number(/^took (\d+)$/m.exec(withoutQuorum.text)?.[1])
  const list = members.code === 0 ? parseMemberList(lastLine(members.text)) : undefined
  const endpoint = status.code === 0 ? parseEndpointStatus(lastLine(status.text)) : undefined
  // etcd 3.3 lists its alarms in the format in which later releases include them in the status.
  const alarms = answer('alarms')
  const listedAlarms = alarms.code === 0 ? alarms.text.split('\n').filter((line) => line.includes('alarm:')) : []
  const login = loginIn(output.stdout)
  const needsLogin = health.code !== 0 && wantsUser(health.text)
  // etcd checks the user last, so a read that fails only for lack of a login shows a healthy member.
  const serves = health.code === 0 || needsLogin
  // The process that has answered etcdctl. If it is not `mainPid`, it has started between the two scripts.
  const askedPid = answer('process').text
  const hasJustStarted = serves && askedPid !== '' && mainPid !== undefined && (mainPid === '0' || askedPid !== mainPid)
  const resolved = answer('resolves').text.split('\n').flatMap(resolvedName)
  const [used = 0, limit = 0] = answer('descriptors').text.split(' ').map(Number)
  const trouble = health.code === 0 ? '' : health.text
  return {
    healthy: serves && !hasJustStarted,
    ...(needsLogin && { wantsUser: true }),
    ...(login && { login }),
    // If the status needs a login, which needs a leader, the script tries a watch: etcd refuses that before any login.
    ...(answer('watch').text.includes('etcdserver: no leader') && { lacksLeader: true }),
    peerConnections: answer('connected')
      .text.split('\n')
      .filter((line) => line !== ''),
    ...(resolved.length > 0 && { resolved }),
    ...(withoutQuorum.code > 0 && tookMs < silenceMs ? { refusesReads: true } : {}),
    ...(withoutQuorum.code === 0 || wantsUser(withoutQuorum.text) ? { answers: true } : {}),
    ...(!serves && answer('lacks').text === 'disk' && { waitsForDisk: true }),
    // A few descriptors become free now and then, until the next waiting connection takes them.
    ...(!serves && limit > 0 && used >= limit - 3 && { exhaustedDescriptors: limit }),
    ...(alarms.code > 0 ? { hidesAlarms: true } : {}),
    status: endpoint && { ...endpoint, errors: [...endpoint.errors, ...listedAlarms] },
    members: list?.members,
    clusterId: endpoint?.clusterId ?? list?.clusterId,
    trouble: hasJustStarted ? 'it started while its host was read' : trouble,
  }
}

/** Parses `NAME ADDRESS`. */
function resolvedName(line: string): ResolvedName[] {
  const [name = '', text = ''] = line.split(' ')
  const address = canonicalIp(text)
  return address === undefined ? [] : [{ name: canonicalAddress(name), address }]
}

/** A little less than the timeout of etcdctl, 2 s. A read that fails sooner was rejected, not left unanswered. */
const silenceMs = 1900

/** etcdctl may warn before its JSON. */
function lastLine(text: string): string {
  return text.split('\n').findLast((line) => line.startsWith('{') || line.startsWith('[')) ?? ''
}
