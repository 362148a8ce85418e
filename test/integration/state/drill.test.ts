import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, stateFiles, type NodeName } from '../../lab/lab.ts'
import { hideHosts } from '../support/lost-hosts.ts'
import { expectDone, problemsOf } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'

const env = { ETCD_STATE_PASSPHRASE: 'gulf-tidbit-overdue-snare-woven-clamp' }

test(
  'after a drill has sent copies to the same place, the user chooses the cluster',
  { timeout: 400_000 },
  async () => {
    const hosts: NodeName[] = ['node1', 'node2', 'node3']
    await labReset(hosts)
    await Promise.all(hosts.map((host) => hostOutput(host, 'mkdir -p /srv/copies')))
    const site = await newSite({
      nodes: ['node1'],
      state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } },
      backup: { every: '6h', journal: '1m', copyWith: ['cp', '{file}', '/srv/copies/'] },
    })
    onTestFinished(() => site.remove())
    const home = mkdtempSync(join(tmpdir(), 'drill-'))
    const copies = join(home, 'copies')
    mkdirSync(copies)
    mkdirSync(join(home, '.ssh'))
    copyFileSync(stateFiles.knownHosts, join(home, '.ssh/known_hosts'))
    const collect = async (host: NodeName): Promise<void> => {
      const input = Buffer.from(await hostOutput(host, 'tar -C /srv/copies -cz . | base64'), 'base64')
      execFileSync('tar', ['-xz', '-C', copies], { input })
    }
    const writeAndBackUp = async (key: string): Promise<void> => {
      await hostOutput('node1', `etcdctl put ${key} yes`)
      await expectDone(site.run('backup now', { env }))
      await collect('node1')
    }
    const restoreOn = (host: NodeName, ...more: string[]): Promise<Run> => {
      const cwd = join(home, host)
      mkdirSync(cwd, { recursive: true })
      const moved = ['--nodes', `node1=${labHost(host).address}`, '--gone', 'node1', '--ssh-key', stateFiles.key]
      const own = { ...env, HOME: home, XDG_STATE_HOME: join(home, 'logs'), SSH_AUTH_SOCK: undefined }
      const args = ['state', 'restore', copies, ...moved, ...more, '--yes', '--json']
      return runEtcdDeploy(args, { cwd, env: own, timeoutMs: 150_000 })
    }
    await expectDone(site.run('up', { env }))
    await writeAndBackUp('early')
    const { clusterId } = JSON.parse((await site.run('status', { env })).stdout) as { clusterId: string }

    const show = await hideHosts(['node1'])
    await expectDone(restoreOn('node2'))
    await show()
    await collect('node2')
    await writeAndBackUp('late')

    await labReset(['node1'])
    const refused = await restoreOn('node3')
    expect([refused.code, refused.stdout]).toEqual([3, expect.stringContaining('clusters-overlap')])
    expect(refused.stdout.match(/add --cluster-id \w+/g)).toEqual([`add --cluster-id ${clusterId}`, expect.any(String)])
    const restored = await restoreOn('node3', '--cluster-id', clusterId)
    expect([restored.code, problemsOf(restored)]).toEqual([0, []])
    expect(await hostOutput('node3', "etcdctl get '' --prefix --keys-only")).toMatch(/^early\s+late\s+$/)
  },
)
