import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'

import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { managedHeader } from '#deployed/service/unit.ts'
import type { DesiredState } from '#desired/state.ts'
import { removeFiles, archiveData, disableMember } from '#features/cluster/down/steps.ts'
import type { Script } from '#host/host.ts'
import type { Cluster, Paths } from '#inventory/model.ts'
import type { ObservedFile, ReachedHost } from '#observe/state.ts'
import { usualRelease } from '../../../../lab/releases/versions.ts'
import { cluster, host, stopped } from '../../../../unit/observe/samples.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../../unit/steps/local-script.ts'

const observedFolder: ObservedFile = {
  type: 'directory',
  mode: 0o700,
  owner: 'etcd',
  group: 'etcd',
  size: 1,
  modifiedS: 0,
}
const dated = /^member\.\d{4}-\d\d-\d\dT\d{6}Z$/

let data: string
let wal: string
let of: Cluster

beforeEach(async () => {
  const folder = await temporaryFolder(onTestFinished)
  ;[data, wal] = [join(folder, 'data'), join(folder, 'wal')]
  const placed = cluster({ paths: { wal: '/srv/wal' } })
  // The inventory rejects temporary directories.
  const paths: Paths = { ...placed.paths, data, wal }
  of = { ...placed, paths }
  for (const at of [data, wal]) {
    await mkdir(join(at, 'member'), { recursive: true })
    await mkdir(join(at, 'lost+found'))
    await mkdir(join(at, 'member.2020-01-01T000000Z'))
    await writeFile(join(at, 'member', 'precious'), 'yes')
    await writeFile(join(at, 'notes.txt'), 'of a user')
  }
})

function changesOf(on: ReachedHost, purge: boolean) {
  const desired: DesiredState = { cluster: of, formation: { kind: 'bootstrap', token: '' }, members: new Map() }
  return archiveData({ purge }).next(desired, { hosts: new Map([['node1', on]]) })
}

const withData = (): ReachedHost => ({
  ...stopped(of, 'node1'),
  files: new Map([[`${data}/member`, observedFolder]]),
  dataEntries: ['member', 'lost+found'],
  walEntries: ['member', 'lost+found'],
})

describe.skipIf(process.platform !== 'linux')('archiveData', () => {
  test('renames the data and the WAL within their directories, and keeps all other files', async () => {
    const [change] = changesOf(withData(), false)
    expect(await runHere(change!.script)).toMatchObject({ code: 0 })
    for (const at of [data, wal]) {
      const entries = (await readdir(at)).toSorted()
      const [kept] = entries.filter((entry) => dated.test(entry) && !entry.includes('2020'))
      expect(entries).toEqual(['lost+found', 'member.2020-01-01T000000Z', kept, 'notes.txt'])
      expect(await readFile(join(at, kept ?? '', 'precious'), 'utf8')).toBe('yes')
    }
  })

  test('deletes the current and archived data with --purge, but no other files', async () => {
    const [change] = changesOf(withData(), true)
    expect(await runHere(change!.script)).toMatchObject({ code: 0 })
    for (const at of [data, wal]) expect((await readdir(at)).toSorted()).toEqual(['lost+found', 'notes.txt'])
  })

  test('keeps archived data without --purge', () => {
    const archived: ReachedHost = {
      ...withData(),
      files: new Map(),
      dataEntries: ['member.2020-01-01T000000Z'],
      walEntries: [],
    }
    expect(changesOf(archived, false)).toEqual([])
    expect(changesOf(archived, true)).toHaveLength(1)
  })
})

describe.skipIf(process.platform !== 'linux')('removeFiles', () => {
  /** Creates the files of a member in a directory that replaces `/`. */
  async function filled(): Promise<{ root: string; state: string; script: Script }> {
    const root = await temporaryFolder(onTestFinished)
    const placed = cluster()
    const at = layoutOf(placed)
    const ours = [at.unit, at.wrapper, at.binarySums, at.etcd, at.etcdctl, at.env, at.formed, join(at.tlsDir, 'ca.crt')]
    for (const file of ours) {
      await mkdir(join(root, dirname(file)), { recursive: true })
      await writeFile(join(root, file), '')
    }
    const files = new Map([
      [at.stateDir, observedFolder],
      [at.wrapper, { ...observedFolder, type: 'file' as const, text: managedHeader(placed) }],
    ])
    const desired: DesiredState = { cluster: placed, formation: { kind: 'bootstrap', token: '' }, members: new Map() }
    const [change = expect.fail()] = removeFiles.next(desired, {
      hosts: new Map([['node1', { ...stopped(placed, 'node1'), files }]]),
    })
    const args = change.script.args?.map((path) => join(root, path)) ?? []
    return { root, state: join(root, at.stateDir), script: { ...change.script, args } }
  }

  async function left(root: string): Promise<string[]> {
    return (await readdir(root, { recursive: true })).filter((path) => /etcd/.test(path))
  }

  test('lets a rerun remove all files, no matter after which command the first run was killed', async () => {
    const programs = await temporaryFolder(onTestFinished)
    await putPrograms(programs, { systemctl: '' })
    for (let last = 1; ; last++) {
      const { root, state, script } = await filled()
      const dying = await temporaryFolder(onTestFinished)
      const counted = (name: string): string =>
        `echo >>${dying}/count; [ $(wc -l <${dying}/count) -lt ${last} ] || { kill -9 $PPID; exit; }; exec /bin/${name} "$@"`
      await putPrograms(dying, { systemctl: '', rm: counted('rm'), rmdir: counted('rmdir') })
      const died = await runHere(script, dying).then(
        ({ code }) => code !== 0,
        () => true,
      )
      // Without the state directory, a rerun finds nothing to do. Then only the empty parent directory may remain.
      const isOver = !existsSync(state)
      if (!isOver) expect(await runHere(script, programs)).toMatchObject({ code: 0 })
      expect(await left(root), `before command ${last}`).toEqual(died && isOver ? ['var/lib/etcd-deploy'] : [])
      if (!died) break
    }
  })
})

test('removeFiles keeps binaries of another cluster, and needs no change for them', () => {
  const placed = cluster()
  const at = layoutOf(placed)
  const desired: DesiredState = { cluster: placed, formation: { kind: 'bootstrap', token: '' }, members: new Map() }
  const sums = (owner: string): [string, ObservedFile] => [
    at.binarySums,
    {
      ...observedFolder,
      type: 'file',
      text: `# Managed by etcd-deploy for cluster ${owner}; x\n# etcd ${usualRelease}\n`,
    },
  ]
  const removal = (...files: [string, ObservedFile][]) =>
    removeFiles.next(desired, {
      hosts: new Map([['node1', { ...stopped(placed, 'node1'), files: new Map(files) }]]),
    })[0]
  expect(removal(sums('events'))).toBeUndefined()
  expect(removal(sums('events'), [at.stateDir, observedFolder])?.script.args).not.toContain(at.binarySums)
  expect(removal(sums(placed.name))?.script.args).toContain(at.binarySums)
})

test('removeFiles keeps an etcdctl that another program has installed in place of the wrapper', () => {
  const placed = cluster()
  const at = layoutOf(placed)
  const desired: DesiredState = { cluster: placed, formation: { kind: 'bootstrap', token: '' }, members: new Map() }
  const removal = (text: string) => {
    const wrapper = { ...observedFolder, type: 'file' as const, text }
    const files = new Map([
      [at.stateDir, observedFolder],
      [at.wrapper, wrapper],
    ])
    return removeFiles.next(desired, { hosts: new Map([['node1', { ...stopped(placed, 'node1'), files }]]) })[0]
  }
  expect(removal('#!/bin/sh\n')?.script.args).not.toContain(at.wrapper)
  expect(removal(`# Managed by etcd-deploy for cluster ${placed.name}; x\n`)?.script.args).toContain(at.wrapper)
})

test('disableMember changes only members that run or would start at the next boot', () => {
  const unitFile = new Map([[layoutOf(of).unit, { ...observedFolder, type: 'file' as const }]])
  const desired: DesiredState = { cluster: of, formation: { kind: 'bootstrap', token: '' }, members: new Map() }
  const hosts = new Map([
    ['node1', host(of, 'node1', { files: unitFile })],
    ['node2', { ...stopped(of, 'node2'), files: unitFile }],
    ['node3', { ...stopped(of, 'node3', { enabled: false }), files: unitFile }],
  ])
  expect(disableMember.next(desired, { hosts }).map((change) => change.host)).toEqual(['node1', 'node2'])
})
