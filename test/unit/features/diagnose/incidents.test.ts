import { expect, test } from 'vitest'

import { conclude, diagnosisExitCode } from '#features/diagnose/conclude.ts'
import { diagnosisText } from '#features/diagnose/text.ts'
import { effectsText } from '#features/diagnose/wording.ts'
import { noColors } from '#ui/colors.ts'
import { incidents } from '../../../incidents/all.ts'
import { findingsIn, recorded } from './recorded.ts'

test.each(Object.entries(incidents))('the recording %s gives its findings and no other', async (name, incident) => {
  const recording = await recorded(name)
  const diagnosis = conclude(recording)
  if (incident.expected === undefined) expect(diagnosis.findings).not.toEqual([])
  else {
    expect(findingsIn(recording).toSorted()).toEqual(incident.expected)
    for (const { ongoing } of diagnosis.findings) expect(ongoing).toBe(incident.hasEnded !== true)
  }
  expect(diagnosisExitCode(diagnosis, recording)).toBe(incident.expected?.length === 0 ? 0 : 4)
  expect(diagnosisText(diagnosis, { colors: noColors })).not.toMatch(/undefined|NaN|Infinity|null/)
})

test.each([
  ['neighbour', ['pg-dump.service']],
  ['disk-stall', ['pg-dump.service']],
  ['cpu-quota', ['transcode.service']],
  ['huge-reads', ['/invoices/paid/', '40,000']],
  ['spread-reads', ['report-export.service']],
  ['write-flood', ['billing', '/invoices/drafts/']],
  ['ended-flood', ['billing', '/invoices/drafts/']],
  ['key-leak', ['billing', '/invoices/locks/']],
  ['logins', ['billing']],
  ['huge-reads-3.7', ['/invoices/paid/', '40,000', 'certain']],
  ['two-restarts', ['package-update.service ran on node2', 'package-update.service ran on node3']],
  ['foreign-certificate', ['.13 has a certificate of a CA', 'give it a certificate of the current CA']],
  ['unreadable-key', ['crashed again and again: permission denied']],
  ['damaged-wal', ['crashed again and again: crc mismatch', 'ended 1 time without a stop, with the status KILL']],
  ['removed-member', ['because it was removed from the cluster']],
  ['diverged-data', ['the data of node3 differs']],
  ['no-descriptors', ['its limit is 20 now, and it has']],
])('the finding of %s names %j, and not the bystander', async (name, culprits) => {
  const finding = JSON.stringify(conclude(await recorded(name)).findings[0])
  for (const culprit of culprits) expect(finding).toContain(culprit)
  expect(finding).not.toContain('shop')
})

test('the repeated compactions of space --reclaim are no failed requests', async () => {
  const { failedRequests } = conclude(await recorded('own-repairs'))
  expect(failedRequests.map(({ method }) => method)).not.toContain('Compact')
})

test('the load of kube-apiserver is shown by resource, with its address', async () => {
  const [first] = conclude(await recorded('kubernetes')).load.writers ?? []
  expect(first).toMatchObject({
    client: 'apiserver',
    resource: 'configmaps',
    addresses: [expect.stringMatching(/\.14$/)],
  })
})

test.each(['logins', 'slow-disk', 'thin-link', 'two-causes'])(
  'headline and timeline of %s count alike',
  async (name) => {
    const { findings, timeline } = conclude(await recorded(name))
    for (const { from, effects } of findings)
      expect(timeline.find(({ kind, time }) => kind === 'incident' && time === from)?.text).toContain(
        effectsText(effects),
      )
  },
)

test('the timeline has one line for each restart, but still shows a crash', async () => {
  const [rolled, killed] = await Promise.all(
    ['restart', 'killed'].map(async (name) =>
      conclude(await recorded(name)).timeline.flatMap(({ kind, text }) => (kind === 'member' ? text : [])),
    ),
  )
  expect(rolled).toEqual(['etcd was restarted', 'etcd was restarted', 'etcd was restarted'])
  expect(killed?.join()).toMatch(/etcd ended.*etcd started/)
})

test('a blocked peer port explains the packets that are lost on that link', async () => {
  const recording = await recorded('packet-loss')
  const hosts = recording.hosts.map((host) => (host.name === 'node1' ? { ...host, blockedPeers: ['node3'] } : host))
  expect(conclude({ ...recording, hosts }).findings).toMatchObject([
    { code: 'peer-port-blocked', message: 'node1 cannot connect to the peer port of node3' },
  ])
})
