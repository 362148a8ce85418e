import { createHash } from 'node:crypto'

import { expect, test } from 'vitest'

import { memberEnv } from '#deployed/member-env.ts'
import { etcdctlWrapper } from '#deployed/service/etcdctl-wrapper.ts'
import { replacedCheckScript } from '#deployed/service/replaced-check.ts'
import { unitText } from '#deployed/service/unit.ts'
import { namingWriter, thisWriter, writerOf } from '#deployed/service/written-by.ts'
import { onceInstalled } from '#desired/file.ts'
import { backlogJob, journalJob } from '#features/backups/job/journal-texts.ts'
import { jobLayoutOf } from '#features/backups/job/layout.ts'
import { backupJob, restoreTest } from '#features/backups/job/texts.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { ReachedHost } from '#observe/state.ts'
import { desiredState } from '../desired/samples.ts'
import { cluster, host } from '../observe/samples.ts'

/**
 * The checksum of all text files that etcd-deploy writes, for each revision. If this test fails, add the new checksum at the end, and 1 to
 * the revision in written-by.ts. Never replace a checksum that was pushed.
 */
const revisions = [
  'no record',
  'f7f8ecc16064e7ce',
  '5796078017f88010',
  '4aab3c160e632a6c',
  '31977609a1123427',
  '732e6739c3ef44be',
  'd28005b96e921e02',
  '45aaf55c5a044b95',
  'c77b9d4eea7a734c',
  '03656e224518eb3a',
  '79610a3ba0c691e2',
  '893bd5de0abf915f',
  '0e120c8aa853f608',
  'fa0436681d8411c7',
  'fa422256cbcd7f62',
  'cf5d530919f7d760',
  '9d068d76c2bb1a3d',
  '068fe56c0fae3e57',
  '21cb532cad985a83',
]

test('each change of the files on hosts has its own revision', () => {
  const texts = [
    cluster({ tls: { mode: 'mutual' } }),
    cluster({
      version: '3.4.45',
      paths: { wal: '/srv/wal' },
      service: { dropIn: ['CPUWeight=500', 'After=data.mount'], gomaxprocs: 2 },
    }),
  ].flatMap((all) =>
    all.nodes.slice(0, 1).flatMap((node) => {
      const of = clusterOn(all, node)
      const context = { token: 't', unit: '', deployedUnit: '', before: undefined, trust: [] }
      const env = memberEnv(of, node, { ...context, state: 'new', architecture: 'arm64' }).text
      return [
        etcdctlWrapper(of, node),
        env.replace(/^# Written by .*$/m, ''),
        unitText(of, node, 219),
        unitText(of, node, 252),
        replacedCheckScript,
        backupJob(of),
        restoreTest(of),
        journalJob(of),
        backlogJob(of),
      ]
    }),
  )
  expect(createHash('sha256').update(texts.join('')).digest('hex').slice(0, 16)).toBe(revisions.at(-1))
  expect(thisWriter.revision).toBe(revisions.length)
})

const text = (lines: string) => (writer: string) => `# Managed\n${writer}\n${lines}\n`
const written = (version: string, revision: number) =>
  text('A=1')(`# Written by etcd-deploy ${version}, revision ${revision}.`)

test('a file contains the version of the etcd-deploy that wrote it', () => {
  expect(writerOf(namingWriter(undefined, text('A=1')))).toEqual(thisWriter)
  expect(writerOf('# Managed\nA=1\n')).toBeUndefined()
})

test.each([
  ['stays if nothing else has changed', written('0.0.9', thisWriter.revision), 'A=1', '0.0.9'],
  ['is replaced if the file changes', written('0.0.9', thisWriter.revision), 'A=2', thisWriter.version],
  ['is replaced if the file of an earlier revision changes', written('0.0.9', 2), 'A=2', thisWriter.version],
  ['is replaced if a later revision wrote it', written('9.1.0', 999), 'A=1', thisWriter.version],
])('the version in a file %s', (_, before, lines, version) => {
  expect(writerOf(namingWriter(before, text(lines)))).toEqual({ version, revision: thisWriter.revision })
})

test.each([written('1.2.0', 7), '# Managed\nA=1\n'])('an earlier writer alone is no drift: %j', (before) => {
  expect(namingWriter(before, text('A=1'))).toBe(before)
})

test('the writer changes with the script of a job, so that an older etcd-deploy asks before it replaces that', () => {
  const of = cluster({ backup: { every: '6h' } })
  const memberWith = (files: ReachedHost['files']) => {
    const observed = { hosts: new Map([['node1', host(of, 'node1', { files })]]) }
    const member = desiredState(of, observed, { kind: 'bootstrap', token: 't' }).members.get('node1')
    if (member === undefined) throw new Error('node1 is missing')
    return member
  }
  const { env, featureFiles } = memberWith(new Map())
  const before = onceInstalled(env).text?.replace(/^# Written by .*/m, '# Written by etcd-deploy 1.2.0, revision 7.')
  const files = new Map(
    Object.values(featureFiles)
      .flat()
      .map((file) => [file.path, onceInstalled(file)]),
  )
  files.set(env.path, { ...onceInstalled(env), text: before ?? '' })
  const writer = () => writerOf(onceInstalled(memberWith(files).env).text ?? '')
  expect(writer()).toEqual({ version: '1.2.0', revision: 7 })
  files.set(jobLayoutOf(of).job, { ...onceInstalled(env), sha256: 'of an earlier revision' })
  expect(writer()).toEqual(thisWriter)
})
