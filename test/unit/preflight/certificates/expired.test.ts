import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { ObservedFile, ObservedState, ReachedHost } from '#observe/state.ts'
import { validityProblems } from '#preflight/certificates/validity.ts'
import { startAdvice } from '#preflight/start-advice.ts'
import { errorsOf } from '../../errors-of.ts'
import { madePki, site } from '../../features/certificates/certs/run.ts'
import { cluster, memberDirectories, stopped } from '../../observe/samples.ts'
import { leafRequest } from '../../pki/samples.ts'

const of = cluster({ tls: { mode: 'mutual' } })
const at = layoutOf(of)
const names = ['node1', 'node2', 'node3']
const all = [at.serverCert, at.peerCert, at.adminCert]

/** Stopped members with one certificate at `paths`. Their clocks are `lateMs` after its end. */
async function stoppedCluster(
  lateMs: number,
  paths = all,
  parts: Record<string, Partial<ReachedHost>> = {},
): Promise<ObservedState> {
  const [leaf] = await (await madePki(site())).issue([{ ...leafRequest({ kind: 'peer' }), name: 'node1' }])
  const { pem: text, notAfter } = leaf?.certificate ?? expect.fail()
  const file = { type: 'file', mode: 0o640, owner: 'root', group: 'etcd', size: 1, modifiedS: 0, text } as const
  const files = new Map<string, ObservedFile>([...memberDirectories(), ...paths.map((path) => [path, file] as const)])
  const clock = { hostMs: notAfter.getTime() + lateMs, earliestMs: 0, latestMs: 0 }
  return { hosts: new Map(names.map((name) => [name, { ...stopped(of, name), files, clock, ...parts[name] }])) }
}

const refusals = (observed: ObservedState, started = names) =>
  errorsOf(validityProblems(of, observed, undefined, new Set(started)))

test('members start until their certificates expire', async () => {
  const observed = await stoppedCluster(-1000)
  expect(refusals(observed)).toEqual([])
  expect(startAdvice(of, observed).line).toBe('etcd-deploy start')
})

test('a start with expired certificates is refused, and status advises the same renewal', async () => {
  const observed = await stoppedCluster(1000)
  expect(refusals(observed)).toMatchObject([
    { code: 'certificate-expired', host: names.join(', '), next: ['renew them: etcd-deploy rotate-certs'] },
  ])
  expect(startAdvice(of, observed)).toEqual({ names, line: 'etcd-deploy rotate-certs', renews: true })
})

test('a run that installs certificates is not refused', async () => {
  expect(refusals(await stoppedCluster(1000), [])).toEqual([])
})

test('the renewal leaves out a member without data, which would refuse it', async () => {
  const observed = await stoppedCluster(1000, all, { node3: { files: new Map(), dataEntries: [] } })
  expect(startAdvice(of, observed).line).toBe('etcd-deploy rotate-certs --on node1,node2')
})

test('a member with a valid peer certificate can vote, so the advice also names a start without checks', async () => {
  const [refused] = refusals(await stoppedCluster(1000, [at.adminCert]), ['node2'])
  expect(refused?.next.at(-1)).toMatch(/--on node2 -- systemctl start --no-block etcd$/)
})
