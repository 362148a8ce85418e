import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { AnotherRun } from '#engine/locks.ts'
import { parseEndpointStatus, parseMemberList } from '#etcd/etcdctl-output.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import { readAdopted } from '#features/adoption/adopted.ts'
import { presumedMembers } from '#features/adoption/survey/presumed-members.ts'
import { phaseIn } from '#features/exec/marks.ts'
import { mergeHistories } from '#features/history/merge.ts'
import { newestRecord } from '#features/maintain/last-run.ts'
import { readUpgrade } from '#features/upgrade/probe.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import { readProcesses } from '#found/processes.ts'
import { sourcesTowards } from '#observe/certificate-addresses.ts'
import { pathsInUse } from '#observe/foreign/ownership.ts'
import { externalVariables } from '#observe/foreign/service-environment.ts'
import { parseBootstrapMarker } from '#observe/parse/files.ts'
import { readHost } from '#observe/parse/host.ts'
import { pushedVersion } from '#observe/pushed-binaries.ts'
import type { ReachedHost } from '#observe/state.ts'
import { checkDataPaths } from '#preflight/data/elsewhere.ts'
import { spaceProblems } from '#preflight/disk-space.ts'
import { adviceLines, cleanLine } from '#ui/text.ts'
import { cpuStopwatch } from '../../clock.ts'
import { cluster, host } from '../observe/samples.ts'
import { anyText, hostileTexts, hostileValues, plantedEverywhere } from './planted.ts'

const of = cluster()
const at = layoutOf(of)
const time = '2026-11-21T12:00:00.000Z'
const output = (stdout: string) => ({ code: 0, stdout, firstLineAtMs: 0 })

function withFile(path: string, text: string, name = 'node1'): ReachedHost {
  const file = { type: 'file', owner: 'root', group: 'root', mode: 0o600, size: 1, modifiedS: 1, text } as const
  return host(of, name, { files: new Map([[path, file]]) })
}

function probed(section: string, text: string): ReachedHost | undefined {
  const outputs = { host: output(`#@ ${section}\n${text}\n`) }
  const on = readHost(of, { kind: 'read', outputs, startedAtMs: 0, endedAtMs: 0 })
  return on.kind === 'reached' ? on : undefined
}

const header = { cluster_id: 1, member_id: 2 }
const member = (parts: object) =>
  parseMemberList(JSON.stringify({ header, members: [{ ID: 2, ...parts }] }))?.members[0]
const endpoint = (parts: object) =>
  parseEndpointStatus(JSON.stringify([{ Endpoint: '', Status: { header, version: '3.6.18', ...parts } }]))
const found = (facts: string) => readProcesses(`process 1\n${facts}\n`)[0]
const unit = (text: string): ReachedHost =>
  withFile(
    at.unit,
    `# Managed by etcd-deploy for cluster ${of.name};\nRequiresMountsFor=${text}\nEnvironmentFile=${text}/etcd.env\n`,
  )
const adopted = {
  starter: { kind: 'unit', name: 'etcd.service', file: '/etc/etcd.service', isPackaged: false, isEnabled: true },
  version: '3.5.33',
  peerUrl: 'https://10.0.0.1:2380',
  since: time,
}
const run = { time, administrator: 'ana', controller: 'laptop', result: 'done' }
const line = { run: 'a1', number: 1, ...run, command: 'up', version: '1.0.0' }
const maintained = { lastRun: run, schedule: { time, controller: 'laptop', everySeconds: 60 } }
const maintainedOn = (...records: unknown[]) =>
  newestRecord(of, {
    hosts: new Map(records.map((each, n) => [`node${n}`, withFile(at.maintained, JSON.stringify(each))])),
  })

/** A `word` may get into a command, a path on a host, a certificate or an inventory. A `text` is only shown. */
type Answer = [what: string, kind: 'word' | 'text', valid: string, read: (text: string) => unknown]

// oxfmt-ignore
const answers: Answer[] = [
  ['the name of a member, for commands and entries of the inventory', 'word', 'etcd-1', (name) => member({ name })?.name],
  ['a peer URL, for commands and SSH', 'word', 'a.example', (text) => member({ peerURLs: [`https://${text}:2380`] })?.peerUrls],
  ['a client URL, for etcdctl on other hosts', 'word', 'a.example', (text) => member({ clientURLs: [`https://b/${text}`] })?.clientUrls],
  ['an address in the settings, for change-ip', 'word', 'a.example', (text) => socketAddressIn(`https://${text}:2380`)?.address],
  ['the version of a member, for upgrade', 'word', '3.7.0-rc.1', (version) => endpoint({ version })?.version],
  ['its storage version', 'word', '3.6.0', (storageVersion) => endpoint({ storageVersion })?.storageVersion],
  ['its downgrade', 'word', '3.5.0', (targetVersion) => endpoint({ downgradeInfo: { targetVersion } })?.downgradeTo],
  ['the version of pushed binaries', 'word', '3.6.18', (text) => pushedVersion(of, withFile(at.binarySums, `# etcd ${text}`))],
  ['the version of the installed binary', 'word', '3.6.18', (text) => readUpgrade(output(`installed ${text}`)).installed],
  ['the ID of the cluster, for pki/ and file names', 'word', 'c0ffee', (clusterId) => parseBootstrapMarker(JSON.stringify({ clusterId })).clusterId],
  ['its token, for the settings of other members', 'word', 'c0ffee', (token) => parseBootstrapMarker(JSON.stringify({ token })).token],
  ['a host name, for certificates', 'word', 'a.example', (text) => probed('names', text)?.hostNames],
  ['a package, for commands', 'word', 'etcd-server', (text) => probed('packages', `${text} install`)?.packages?.map(({ name }) => name)],
  ['a variable of systemd, for commands', 'word', 'NAME', (text) => Object.keys(probed('manager', `"ETCD_${text}=1"`)?.added?.environment ?? {})],
  ['the paths in the unit, for commands', 'word', '/srv/etcd', (text) => Object.values(pathsInUse(of, unit(text)) ?? {})],
  ['the version of a found etcd, for the inventory', 'word', '3.4.1', (text) => found(`version ${text}`)?.version],
  ['the name of a found member', 'word', 'etcd-1', (name) => presumedMembers([{ settings: { name } } as unknown as UnmanagedEtcd]).members[0]?.name],
  ['the version before a conversion', 'word', '3.4.1', (version) => readAdopted(of, withFile(at.adopted, JSON.stringify({ ...adopted, version })))?.version],
  ['the mark of exec --rolling', 'word', 'must-run', phaseIn],
  ['the controller of maintain', 'word', 'laptop', (controller) => maintainedOn({ ...maintained, lastRun: { ...run, controller } })?.lastRun.controller],
  ['the administrator of maintain', 'text', 'Ana B', (administrator) => maintainedOn({ ...maintained, lastRun: { ...run, administrator } })?.lastRun.administrator],
  ['a command in the history', 'text', 'up --on node1', (command) => mergeHistories([JSON.stringify({ ...line, command })], 'prod')[0]?.command],
  ['the holder of a lock', 'text', 'ana@laptop, up', (text) => new AnotherRun('node1', text).holder],
]

const patterns = { word: /^(?!-)[\w.:/@+%[\]-]{0,4096}$/, text: /^\P{C}{0,2000}$/u }

describe.each(answers)('%s', (_, kind, valid, read) => {
  const expectHarmless = (text: string): void => {
    for (const value of [read(text) ?? []].flat()) expect(value ?? '').toMatch(patterns[kind])
  }
  test('is kept if it is valid', () => expect(String(read(valid))).toContain(valid))
  test('is harmless if it is wrong or oversized', () => {
    // Without spaces, a text also passes the parsers that split lines into words.
    for (const text of hostileTexts) for (const each of [text, text.replaceAll(' ', '')]) expectHarmless(each)
  })
  test('is harmless whatever it is', () => fc.assert(fc.property(anyText, expectHarmless), { numRuns: 50 }))
})

test.each<[string, object, (text: string) => unknown]>([
  ['the member list', { header, members: [{ ID: 2, name: 'a', peerURLs: ['http://a:1'] }] }, parseMemberList],
  [
    'the status',
    [{ Endpoint: '', Status: { header, version: '3.6.18' } }],
    (text) => parseEndpointStatus(text)?.version,
  ],
  ['the record of the cluster', { cluster: 'prod', clusterId: 'cc', token: 't', formedAt: time }, parseBootstrapMarker],
  ['the record of a conversion', adopted, (text) => readAdopted(of, withFile(at.adopted, text))],
  [
    'the record of maintain',
    maintained,
    (text) => newestRecord(of, { hosts: new Map([['node1', withFile(at.maintained, text)]]) }),
  ],
  ['a line of the history', line, (text) => mergeHistories([text], 'prod')],
])('%s may have any value in any place, also a deeply nested one', (_, valid, read) => {
  const nested = `${'['.repeat(100_000)}${']'.repeat(100_000)}`
  const texts = [...hostileValues, 'NESTED'].flatMap((value) => plantedEverywhere(valid, value))
  for (const text of texts.map((each) => JSON.stringify(each).replace('"NESTED"', nested))) {
    const result = JSON.stringify(read(text) ?? '')
    expect(result).not.toMatch(/\p{C}|\\[nru]/u)
    expect(result.length).toBeLessThan(5000)
  }
})

const sections =
  'clock system names addresses sources unit process environment stat sums text data log space restricted links sudo-path listening others holders drop-ins environment-files manager packages'

test('no line in any section of the probe makes its parser throw', async () => {
  const odd = fc.constantFrom(
    '0: zz:1 a',
    `0: ${'F'.repeat(40)}:1`,
    '10.0.0.1/99 eth0',
    '10.0.0.1/x eth0',
    'a|constructor|1|a|a|1|1',
    '1e30',
  )
  await fc.assert(
    fc.property(fc.constantFrom(...sections.split(' ')), fc.oneof(odd, anyText), (section, text) => {
      const on = probed(section, text)
      if (on !== undefined) sourcesTowards(on, ['10.0.0.2'])
    }),
    { numRuns: 1500 },
  )
})

test('a host gets no wildcard into its certificate', () => {
  expect(probed('names', 'node1 *.example.com')?.hostNames).toEqual(['node1'])
})

test('adopt takes no line into the inventory that runs or loads a program on other hosts', () => {
  const facts = [
    'tuning ExecStopPost=/bin/true',
    'tuning Environment=LD_PRELOAD=/x',
    'tuning Environment=GOGC=1 LD_PRELOAD=/x',
    'directive BindPaths=/x:/opt',
  ]
  expect(found([...facts, 'tuning Environment=GOGC=50', 'directive MemoryMax=4G'].join('\n'))?.tuning).toEqual([
    'Environment=GOGC=50',
    'MemoryMax=4G',
  ])
  expect(found('unit etcd.service;true')?.starter).toEqual({ kind: 'unknown' })
})

test('a command with the paths of one host is only for that host', () => {
  const [problem] = checkDataPaths(of, { hosts: new Map([['node1', unit('/home/ana')]]) })
  expect(problem?.error.next.join('\n')).toContain('exec --sudo --on node1 -- ')
})

test('the command that deletes old data has only plain names', () => {
  const space = new Map([['/var/lib/etcd', { freeKiB: 1, fileSystem: 'a' }]])
  const on = host(of, 'node1', { space, dataEntries: ['member.old', 'member.x;true'] })
  const advice = spaceProblems(of, of.nodes[0] ?? expect.fail(), on, { hasQuorum: true }).flatMap(
    ({ error }) => error.next,
  )
  expect(advice.join('\n')).toMatch(/rm -r \S+\/member\.old$/m)
})

test('a record of maintain from the future does not hide those of the other hosts', () => {
  const ahead = { ...maintained, lastRun: { ...run, time: '2999-01-01T00:00:00.000Z' } }
  expect(maintainedOn(maintained, ahead)?.lastRun.time).toBe(time)
})

test('a carriage return of a host begins no line of advice', () => {
  expect(adviceLines(['delete /etc/a\retcd-deploy down'])).toHaveLength(1)
})

test('a flood of spaces, or a pattern with many wildcards, does not stall the controller', () => {
  const cpuMs = cpuStopwatch()
  cleanLine(`a${' '.repeat(200_000)}b`)
  const dropIns = [{ path: '/a.conf', text: `[Service]\nEnvironmentFile=/${'*a'.repeat(8)}b\n` }]
  externalVariables(
    { dropIns, environmentFiles: [{ path: `/${'a'.repeat(50)}`, text: '' }], environment: {}, environmentLines: [] },
    '',
  )
  expect(cpuMs()).toBeLessThan(5000)
})
