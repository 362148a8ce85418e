import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { CertificateGroup } from '#desired/certificate-requests.ts'
import { bytesContent } from '#desired/file.ts'
import type { DesiredMember, DesiredState } from '#desired/state.ts'
import type { Change } from '#engine/playbook.ts'
import type { ObservedState } from '#observe/state.ts'
import { certificates } from '#steps/certificates.ts'
import { worded } from '../../facts.ts'
import { desiredState } from '../desired/samples.ts'
import { cluster, host, stopped } from '../observe/samples.ts'

const of = cluster({ tls: { mode: 'mutual' } })
const at = layoutOf(of)
const names = of.nodes.map(({ name }) => name)
const environment = { ETCD_CERT_FILE: at.serverCert, ETCD_PEER_CERT_FILE: at.peerCert }
const serving = (name: string) => host(of, name, { process: { executable: '', upS: 9, environment } })

/** node1 leads. */
const running: ObservedState = { hosts: new Map(names.map((name) => [name, serving(name)])) }

function desired(observed: ObservedState, group: (name: string) => CertificateGroup): DesiredState {
  const all = desiredState(of, observed, { kind: 'formed', token: 't', clusterId: 'cc' })
  const members = new Map<string, DesiredMember>()
  for (const [name, member] of all.members) members.set(name, { ...member, certificates: [group(name)] })
  return { ...all, members }
}

function group(name: string, issue?: number): CertificateGroup {
  const rights = { mode: 0o640, owner: 'root', group: 'etcd', shows: 'certificate' as const }
  const files = [{ path: at.peerCert, ...rights, content: bytesContent(Buffer.from(`${name} ${issue}`)) }]
  return { what: 'peer certificate', files, ...(issue === undefined ? {} : { issue }) }
}

/** The hosts of each wave. */
function waves(observed: ObservedState, wants: DesiredState): string[][] {
  const next = certificates.next(wants, observed)
  if (next.length === 0) return []
  const after = next.reduce((state, change) => change.predict(state), observed)
  return [next.map((change) => change.host), ...waves(after, wants)]
}

test('in a running cluster, one follower gets its new certificate first, then all others together', () => {
  expect(
    waves(
      running,
      desired(running, (name) => group(name, 7)),
    ),
  ).toEqual([['node2'], ['node1', 'node3']])
})

test('one follower is also first during an alarm, when no member counts as healthy but all serve', () => {
  const unhealthy = (name: string) => {
    const on = serving(name)
    return { ...on, etcd: on.etcd && { ...on.etcd, healthy: false } }
  }
  const observed: ObservedState = { hosts: new Map(names.map((name) => [name, unhealthy(name)])) }
  const wants = desired(observed, (name) => group(name, 7))
  expect(waves(observed, wants)).toEqual([['node2'], ['node1', 'node3']])
})

test('after an expiry, all members get the certificates of the new CA at once, which they cannot test before their restart', () => {
  const wants = { ...desired(running, (name) => group(name, 7)), ca: 'issue from the new' as const }
  expect(waves(running, wants)).toEqual([['node2'], ['node1', 'node3']])
  expect(waves(running, { ...wants, restartTogether: true })).toEqual([names])
})

test('with --on, the first member is one of the selected hosts, because the engine drops all other changes', () => {
  const wants = desired(running, (name) => group(name, 7))
  expect(waves(running, { ...wants, on: new Set(['node3']) })).toEqual([['node3']])
})

test('files without a new certificate are installed on all members at once', () => {
  expect(
    waves(
      running,
      desired(running, (name) => group(name)),
    ),
  ).toEqual([names])
})

test('stopped members get their new certificates all at once', () => {
  const observed: ObservedState = { hosts: new Map(names.map((name) => [name, stopped(of, name)])) }
  expect(
    waves(
      observed,
      desired(observed, (name) => group(name, 7)),
    ),
  ).toEqual([names])
})

test('the others follow once a member serves with a certificate that was issued together with theirs', () => {
  const wants = desired(running, (name) => group(name, 7))
  const [first] = certificates.next(wants, running)
  const after = first?.predict(running) ?? running
  expect(certificates.next(wants, after).map((change) => change.host)).toEqual(['node1', 'node3'])
})

test('the error for a rejected certificate names the rejecting member and the command that rolls back', () => {
  const wants = desired(running, (name) => group(name, 7))
  const failure = {
    code: 1,
    stdout: '#@ rejected-by the member at https://10.0.0.3:2379\n',
    stderr: '{"error":"desc = \\"transport: x509: certificate is not authorized for this name\\""}',
  }
  const errorOf = (change: Change<ObservedState> | undefined) => change?.explain?.(failure)
  expect(errorOf(certificates.next(wants, running)[0])).toMatchObject({
    host: 'node2',
    code: 'certificate-rejected',
    ...worded(/10\.0\.0\.3:2379 .*no other member/),
    answered: 'x509: certificate is not authorized for this name',
  })
  const duringRotation = errorOf(certificates.next({ ...wants, ca: 'issue from the new' }, running)[0])
  expect([duringRotation?.next].flat().join()).toMatch(/--continue.*--abort/)
  const full = certificates
    .next(wants, running)[0]
    ?.explain?.({ code: 1, stdout: '', stderr: 'No space left on device' })
  expect(full).toMatchObject({ answered: 'No space left on device', next: expect.stringContaining('run the same') })
})
