import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { labHost, labReset } from '../../lab/lab.ts'
import { debianRelease } from '../../lab/releases/debian.ts'
import { tarballName } from '../../lab/releases/versions.ts'
import { startMachine, type Machine } from '../../lab/systems/machine.ts'
import { makeController } from './controller.ts'

// One emulated machine is both the controller and the host.
const timeout = 1_800_000
const version = '3.5.16'
const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-test-'))
let machine: Machine

beforeAll(async () => {
  await labReset(['node1'])
  await debianRelease(version, 'trixie', folder, 'arm64')
  machine = await startMachine('node1', { suite: 'trixie', architecture: 'arm64', packages: [] }, { hasOwnTime: true })
  const file = tarballName(version, 'arm64')
  await machine.copy([join(folder, file)], '.', 'deploy')
  const nodes = { node1: { address: labHost('node1').address } }
  await makeController(machine, 'arm64', { cluster: 'test', version, nodes, binaries: { file } })
}, 2 * timeout)
afterAll(async () => {
  await machine?.end()
  rmSync(folder, { recursive: true })
})

test('the package for arm64 forms a cluster on arm64, and reads its snapshot', { timeout }, async () => {
  const typed = (line: string): Promise<string> => machine.output(line, 'deploy')
  await typed('etcd-deploy up --yes')
  expect(await typed('/opt/etcd/bin/etcd --version')).toContain('linux/arm64')
  await typed('etcd-deploy plan --detailed-exitcode; sudo etcdctl put kept yes; etcd-deploy snapshot save saved.db')
  expect(await typed('sudo etcdctl del kept >&2; etcd-deploy keys get kept --from saved.db')).toBe('yes')
})
