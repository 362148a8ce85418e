import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { pigstyRootPassword, pigstyUser } from '../../found/kinds/pigsty.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { expectNoLoans } from '../login/passwords.ts'
import { expectDone } from '../support/run-events.ts'
import { unmanagedSite, type UnmanagedSite } from './found-site.ts'

const hosts: NodeName[] = ['node1']
const yes = ['--yes', '--allow-downtime']
const tls = '--cacert /etc/etcd/ca.crt --cert /etc/etcd/server.crt --key /etc/etcd/server.key'
const asUser = `/usr/bin/etcdctl --endpoints https://127.0.0.1:2379 ${tls} --user ${pigstyUser.name}:${pigstyUser.password}`

describe('a cluster like that of Pigsty, whose users log in by password', { timeout: 400_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'root-password-'))
  const file = join(folder, 'password')
  let site: UnmanagedSite

  beforeAll(async () => {
    site = await unmanagedSite('pigsty', hosts)
  })
  afterAll(() => {
    site.remove()
    rmSync(folder, { recursive: true })
  })

  test('adopt refuses a wrong password', async () => {
    writeFileSync(file, 'another\n')
    const { run } = await site.look('--root-password', `file:${file}`)
    expect(JSON.parse(run.stdout)).toMatchObject({ error: { code: 'root-password-wrong' } })
  })

  test('adopt writes its users and roles, and status works at once', async () => {
    writeFileSync(file, `${pigstyRootPassword}\n`)
    const { run, answer } = await site.look('--root-password', `file:${file}`)
    expect(answer, run.stdout + run.stderr).toMatchObject({ auth: true, needs: [], obstacles: [] })
    expect(site.inventory()).toContain(`readWrite: ['${pigstyUser.prefix}']`)
    expect(site.inventory()).toContain("password: 'keep'")
    await expectDone(site.run('status'))
    await expectNoLoans(hosts)
  })

  test('a deleted key comes back before the conversion, although sshd forwards nothing', async () => {
    const [key, config] = [`${pigstyUser.prefix}lost`, '/etc/ssh/sshd_config.d/00-closed.conf']
    await hostOutput('node1', `echo AllowTcpForwarding no >${config}; systemctl reload ssh`)
    onTestFinished(async () => void (await hostOutput('node1', `rm ${config}; systemctl reload ssh`)))
    expect(await hostOutput('node1', 'sshd -T')).toContain('allowtcpforwarding no')
    await hostOutput('node1', `${asUser} put ${key} value && ${asUser} del ${key}`)
    const log = await site.runPlain('keys log', key)
    const [, revision] = /--revision (\d+)/.exec(log.stdout) ?? []
    expect(revision, log.stdout + log.stderr).toBeDefined()
    await expectDone(site.run('keys restore', key, '--revision', `${revision}`, '--yes'))
    expect(await hostOutput('node1', `${asUser} get ${key} --print-value-only`)).toBe('value\n')
    await expectNoLoans(hosts)
  })

  test('the conversion, up and the return keep the password of each user', async () => {
    const ca = ['--ca-cert', site.found.tls?.ca ?? '', '--ca-key', site.found.caKey ?? '']
    await expectDone(site.run('adopt --convert', ...ca, ...yes))
    await expectDone(site.run('up'))
    await expectDone(site.run('plan --detailed-exitcode'))
    await expectDone(site.run('adopt --revert', 'etcd-1', ...yes))
    await hostOutput('node1', `${asUser} put ${pigstyUser.prefix}a b`)
  })
})
