import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { oneRelease } from '../../lab/releases/prepare.ts'
import { startReleaseServer, type ReleaseServer } from '../../lab/releases/server.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { newCluster } from '../support/new-cluster.ts'
import { readVersionOn } from '../support/releases.ts'
import { eventText, problemText, stoppedMembers } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1']
const sentence = 'keys of the v2 API (/coreos.com, /flag): they are in no snapshot or backup'
let server: ReleaseServer
let site: Site

function v2(command: string): Promise<string> {
  const access = 'CA_FILE=/etc/etcd-admin/ca.crt CERT_FILE=/etc/etcd-admin/admin.crt KEY_FILE=/etc/etcd-admin/admin.key'
  const variables = `API=2 ENDPOINTS=https://127.0.0.1:2379 ${access}`.replaceAll(/\b[A-Z_]+=/g, 'ETCDCTL_$&')
  return hostOutput('node1', `${variables} /opt/etcd/bin/etcdctl ${command}`)
}

async function run(code: number, ...command: string[]): Promise<Run> {
  const result = await site.run(command)
  expect(result.code, eventText(result)).toBe(code)
  return result
}

const change = (code: number, command: string): Promise<Run> => run(code, command, '--yes', '--allow-downtime')

describe('a cluster of 3.3 with keys of the v2 API', { timeout: 300_000 }, () => {
  beforeAll(async () => {
    await oneRelease(labRelease['3.5'])
    server = await startReleaseServer()
    site = await newCluster(hosts, {
      version: labRelease['3.3'],
      backup: { every: '6h' },
      binaries: { mirror: server.mirror },
    })
  }, 600_000)
  afterAll(async () => {
    site.remove()
    await server.close()
  })

  test('up, status and snapshots warn about them, also while the member is stopped', async () => {
    expect((await run(0, 'up')).stdout).not.toContain('v2 API')
    for (const key of ['/coreos.com/network/config', '/flag', '/gone']) await v2(`set ${key} value`)
    await v2('rm /gone')
    for (const command of ['up', 'status']) expect((await run(0, command)).stdout, command).toContain(sentence)
    expect((await run(0, 'snapshot save', join(site.folder, 'a.db'))).stderr).toContain(sentence)
    await change(0, 'stop')
    expect((await run(1, 'status')).stdout).toContain(sentence)
    await run(0, 'start')
  })

  test('so do backups, their test, and the questions before the cluster ends', async () => {
    for (const [code, command] of [
      [0, 'backup now'],
      [0, 'snapshot test --latest'],
      [3, 'snapshot restore --replace --latest'],
      [3, 'down'],
    ] as const) {
      const { stdout, stderr } = await run(code, command)
      expect(stdout + stderr, command).toMatch(/keys of the v2 API.*: they are in no snapshot or backup/)
    }
  })

  test('the upgrade to 3.4 keeps the API on', async () => {
    expect((await change(0, `upgrade ${labRelease['3.4']}`)).stdout).toContain('enable-v2')
    expect(readFileSync(site.file, 'utf8')).toMatch(/enable-v2.: true/)
    expect(await v2('get /flag')).toBe('value\n')
  })

  test('keys that are only in the log refuse the upgrade to 3.6, and the advice works', async () => {
    await change(0, `upgrade ${labRelease['3.5']}`)
    expect(problemText(await change(2, `upgrade ${labRelease['3.6']}`))).toContain('enable-v2')
    await withV2(false)
    expect((await run(0, 'status')).stdout).toContain(sentence)
    const refused = await change(3, `upgrade ${labRelease['3.6']}`)
    expect(stoppedMembers(refused)).toEqual([])
    expect(problemText(refused)).toContain("set 'enable-v2': true")
  })

  test('keys that show only after the new snapshot stop the upgrade before 3.6 starts, and the advice works', async () => {
    await withV2(true)
    await v2('rm /flag')
    // etcd rejects this request, but its log has it like a deletion.
    await v2('rm /coreos.com || :')
    await withV2(false)
    const refused = problemText(await change(3, `upgrade ${labRelease['3.6']}`))
    const release = labRelease['3.5'].replaceAll('.', '\\.')
    expect(refused).toMatch(new RegExp(`etcd-deploy upgrade ${release}[^]*set 'enable-v2': true`))
    expect(await readVersionOn('node1')).toBe(labRelease['3.5'])
    await change(0, `upgrade ${labRelease['3.5']}`)
    await withV2(true)
    await v2('rm --recursive /coreos.com')
    await withV2(false)
    await change(0, `upgrade ${labRelease['3.6']}`)
    expect(await readVersionOn('node1')).toBe(labRelease['3.6'])
  })
})

async function withV2(isOn: boolean): Promise<void> {
  site.edit({ version: labRelease['3.5'], settings: isOn ? { 'enable-v2': true } : {} })
  await change(0, 'up')
}
