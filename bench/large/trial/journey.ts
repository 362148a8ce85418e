import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { ownEtcdctl, untilLeaderless } from '../../../test/integration/support/lost-hosts.ts'
import type { Site } from '../../../test/integration/support/site.ts'
import { hostOutput, labHost, onHost, pauseHost, type NodeName } from '../../../test/lab/lab.ts'
import { LabError } from '../../../test/lab/process.ts'

export const hosts: NodeName[] = ['node1', 'node2']

/** The trial deletes 4 of the 50 prefixes of its database, so that there is space to reclaim. */
export const keptShare = 46 / 50

/** Runs a command. Returns false if it has failed. */
export type Run = (name: string, ...args: string[]) => Promise<boolean>

/** Takes a snapshot through all work on a whole database. A failed command ends the trial only if no cluster is left for the others. */
export async function journey(site: Site, snapshot: string, run: Run): Promise<void> {
  await Promise.all(hosts.map(prepare))
  if (!(await run('snapshot restore', snapshot))) return

  const { inventory } = site
  site.edit({ backup: { every: '90d' } })
  await up(site)
  await onHost('node1', 'systemctl stop etcd-backup.timer')
  if (await run('backup now')) await run('snapshot test', '--latest')
  // Later steps would start the timer again.
  site.inventory = inventory
  site.edit({})
  await up(site)
  await onHost('node1', 'rm -rf /var/backups/etcd')

  await hostOutput('node1', `for n in 46 47 48 49; do ${etcdctl} del --prefix /registry/pods/space-$n/; done`)
  await run('space --reclaim', '--allow-downtime')

  site.edit({ nodes: Object.fromEntries(hosts.map((name) => [name, { address: labHost(name).address }])) })
  if (!(await run('member add', 'node2'))) return
  // The second run resumes, as `recover` needs two voters to lose their quorum.
  const replace = (): Promise<boolean> => run('member replace', 'node2', '--no-snapshot')
  if (!(await replace()) && !(await replace())) return

  await hostOutput('node1', `${etcdctl} put last yes`)
  const keys = await countKeys()
  await hostOutput('node2', 'systemctl kill -s KILL etcd; systemctl stop etcd; rm -rf /var/lib/etcd/*')
  await pauseHost('node2')
  await untilLeaderless('node1')
  if ((await run('recover', '--gone', 'node2')) && (await countKeys()) !== keys)
    throw new LabError(`after recover, the cluster does not have its ${keys} keys`)
}

export async function saveJournal(logs: string): Promise<void> {
  const { stdout } = await onHost('node1', 'journalctl -n 2000 --no-pager')
  writeFileSync(join(logs, 'node1.journal'), stdout)
}

const etcdctl = `${ownEtcdctl} --command-timeout=300s`

async function prepare(host: NodeName): Promise<void> {
  await hostOutput(
    host,
    `set -e; cat >/run/read-ahead.sh; systemd-run --quiet sh /run/read-ahead.sh
     sed -i '1i ClientAliveInterval 15' /etc/ssh/sshd_config; systemctl reload ssh
     sshd -T | grep -x 'clientaliveinterval 15'`,
    readFileSync(join(import.meta.dirname, 'read-ahead.sh'), 'utf8'),
  )
}

async function up(site: Site): Promise<void> {
  const { code, stdout, stderr } = await site.run('up --yes')
  if (code !== 0) throw new LabError(`up has failed:\n${stdout}${stderr}`)
}

async function countKeys(): Promise<number> {
  const answer = await hostOutput('node1', `${etcdctl} get '' --prefix --keys-only --limit=1 -w json`)
  return (JSON.parse(answer) as { count: number }).count
}
