import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

import { describe, expect, onTestFinished, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { unitText } from '#deployed/service/unit.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { cluster } from '../../unit/observe/samples.ts'

const of = cluster({ paths: { data: '/srv/data', wal: '/srv/wal' } })

function linesOf(desired: Cluster, systemd = 252): string[] {
  const [node] = desired.nodes
  if (node === undefined) throw new Error('a node')
  return unitText(clusterOn(desired, node), node, systemd).split('\n')
}

const logFile = '/srv/wal/member/0000000000000000-0000000000000000.wal'

/** Runs the commands of the unit like systemd, with paths in a temporary directory. */
describe.skipIf(process.platform !== 'linux')('a member that was ready before', () => {
  function scene() {
    const root = mkdtempSync(join(tmpdir(), 'etcd-deploy-unit-'))
    onTestFinished(() => rmSync(root, { recursive: true }))
    const at = (path: string): string => join(root, path)
    const command = (name: string): string[] => {
      const line = linesOf(of).find((each) => each.startsWith(`${name}=`)) ?? ''
      const [, script = ''] = /-c '(.*)'$/.exec(line) ?? []
      return ['-c', script.replaceAll(/\/(srv|var\/lib)\//g, (path) => `${root}${path}`)]
    }
    const wasReady = at(layoutOf(of).wasReady)
    mkdirSync(dirname(wasReady), { recursive: true })
    for (const folder of ['/srv/data/member/snap', '/srv/wal/member']) mkdirSync(at(folder), { recursive: true })
    writeFileSync(at(logFile), '')
    return {
      becomesReady: () => execFileSync('/bin/sh', command('ExecStartPost')),
      starts: () => spawnSync('/bin/sh', command('ExecStartPre'), { encoding: 'utf8' }),
      lose: (path: string) => rmSync(at(path), { recursive: true }),
    }
  }

  test('starts with its data', () => {
    const { becomesReady, starts } = scene()
    becomesReady()
    expect(starts()).toMatchObject({ status: 0, stderr: '' })
  })

  test.each(['/srv/data/member', '/srv/data', '/srv/wal/member', '/srv/wal', logFile])(
    'does not start without %s',
    (gone) => {
      const { becomesReady, starts, lose } = scene()
      becomesReady()
      lose(gone)
      const { status, stderr } = starts()
      expect(status).toBe(1)
      expect(stderr).toMatch(/refusing to start: .* its data is not in .*; is a file system not mounted\?/)
    },
  )

  test('does not start if its marker was deleted together with its data', () => {
    const { becomesReady, starts, lose } = scene()
    becomesReady()
    lose('/var/lib/etcd-deploy')
    expect(starts().status).toBe(0)
    lose('/srv/data/member')
    expect(starts().status).toBe(1)
  })

  test('is the only one that needs data: a new member starts without any', () => {
    const { starts, lose } = scene()
    lose('/srv/data/member')
    lose('/srv/wal/member')
    expect(starts().status).toBe(0)
  })
})

test.for([
  ['refuses', 'exit 78', 1],
  ['is missing', undefined, 0],
  ['is broken', 'if (', 0],
  ['fails', 'exit 1', 0],
] as const)('the check for a replaced cluster stops a start only if its script refuses: it %s', ([, text, status]) => {
  const root = mkdtempSync(join(tmpdir(), 'etcd-deploy-unit-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const script = join(root, 'check.sh')
  if (text !== undefined) writeFileSync(script, text)
  const { replacedCheck } = layoutOf(of)
  const [, command = ''] = /-c '(.*)'$/.exec(linesOf(of).find((line) => line.includes(replacedCheck)) ?? '') ?? []
  const asSystemdRunsIt = command.replace(replacedCheck, script).replaceAll('$$', '$')
  expect(spawnSync('/bin/sh', ['-c', asSystemdRunsIt]).status).toBe(status)
})
