import { expect } from 'vitest'

import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { loadClients } from '../support/cluster.ts'
import { expectWritten, writeEverywhere } from '../support/large-database.ts'
import { ownEtcdctl } from '../support/lost-hosts.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

/** Runs the command of `status` that matches, under a writer. Expects a healthy cluster with all writes of `side`. */
export async function expectRepair(site: Site, advice: RegExp, side: readonly NodeName[]): Promise<Run> {
  const clients = await loadClients(site)
  const writer = writeEverywhere({
    ...clients,
    endpoints: clients.endpoints.filter(({ name }) => side.includes(name as NodeName)),
  })
  let repair: Run
  try {
    repair = await follow(site, advice)
    await writer.untilAcknowledged()
  } finally {
    await writer.stop()
  }
  await expectWritten('node1', await writer.stop())
  await hostOutput('node1', 'etcdctl del written/ --prefix')
  await expectDone(site.run('status'))
  return repair
}

export async function follow(site: Site, advice: RegExp): Promise<Run> {
  const { code, stdout } = await site.run('status')
  const args = suggestionsOf(stdout).find((each) => advice.test(each.join(' ')))
  if (code === 0 || args === undefined) throw new Error(`status does not advise ${advice}:\n${stdout}`)
  const options = args[0] === 'exec' ? [] : ['--yes', '--json']
  const running = runEtcdDeploy([...args, ...options], { env: site.env, timeoutMs: 200_000 })
  await expectDone(running)
  return running
}

/** As guides do it: the snapshot stays in the data directory, and the member becomes a cluster of its own. */
export async function restoreByHand(host: NodeName): Promise<void> {
  await restoreAsRoot(host)
  await hostOutput(host, 'chown -R etcd: /var/lib/etcd/member && systemctl start etcd')
  expect(await hostOutput(host, `${ownEtcdctl} put only-on-${host} yes`)).toBe('OK\n')
}

/** Leaves the member stopped, with data that belongs to root. */
export async function restoreAsRoot(host: NodeName): Promise<void> {
  await hostOutput(
    host,
    `set -e; cd /var/lib/etcd; ${ownEtcdctl} snapshot save backup.db; systemctl stop etcd
     /opt/etcd/bin/etcdutl snapshot restore backup.db --data-dir new
     rm -r member; mv new/member .; rmdir new`,
  )
}
