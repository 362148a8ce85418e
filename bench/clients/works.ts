import { mkdtemp } from 'node:fs/promises'
import { basename, join } from 'node:path'

import { members } from '../../test/integration/clients/programs.ts'
import { leadership } from '../../test/integration/support/cluster.ts'
import { makeLarge } from '../../test/integration/support/large-database.ts'
import { expectDone } from '../../test/integration/support/run-events.ts'
import { fetchTarball, type Site } from '../../test/integration/support/site.ts'
import { hostOutput } from '../../test/lab/lab.ts'
import { measure } from '../measure.ts'
import type { Peer } from '../options.ts'
import type { Bench } from '../situation.ts'
import { commandFor } from '../tools.ts'
import { openWays } from '../ways.ts'

export interface PlannedWork {
  name: string
  /** Runs before the clients start. */
  prepare?: () => Promise<unknown>
  run: () => Promise<unknown>
}

export const deletedMiB = 120

export function plannedWorks(site: Site, peers: readonly Peer[], bench: Bench): PlannedWork[] {
  const run = (command: string, ...args: string[]) =>
    expectDone(site.run([command, '--yes', ...args], { timeoutMs: 300_000 }))
  const commandWork = (command: string, ...args: string[]) => ({
    name: `\`${command}\``,
    run: () => run(command, ...args),
  })
  const leader = async (): Promise<string> => (await leadership('node1')).leader
  const { version } = bench.release
  return [
    ...peers
      .filter((peer) => ['shell', 'ansible', 'pyinfra'].includes(peer))
      .map((peer) => ({ name: `restart by ${peer}`, run: () => restartBy(peer, bench) })),
    commandWork('restart'),
    commandWork('rotate-certs'),
    commandWork('exec --rolling', '--', 'true'),
    {
      ...commandWork('space --reclaim'),
      prepare: () => makeLarge(site, deletedMiB).then(() => hostOutput('node1', "etcdctl del '' --from-key")),
    },
    { name: '`member replace` of the leader', run: async () => run('member replace', await leader()) },
    {
      ...commandWork('upgrade'),
      prepare: async () => site.edit({ version, binaries: { file: await fetchTarball(version) } }),
    },
    {
      name: '`member remove` of a follower',
      run: async () => run('member remove', (await leader()) === 'node3' ? 'node2' : 'node3'),
    },
  ]
}

/** The other tools restart the same cluster, so its hosts need a health check where those expect etcdctl. */
async function restartBy(peer: Peer, bench: Bench): Promise<void> {
  const install = `install -D /dev/stdin /opt/${basename(bench.release.folder)}/etcdctl`
  const check = '#!/bin/sh\nexec /usr/local/bin/etcdctl endpoint health\n'
  await Promise.all(members.map((host) => hostOutput(host, install, check)))
  const folder = await mkdtemp(join(bench.folder, `${peer}-`))
  const hostAccess = await openWays(members, { rttMs: 0 }, folder)
  try {
    const command = commandFor(peer, 'restart', { ...bench, ways: hostAccess, folder })
    if (command !== undefined) await measure(command, folder)
  } finally {
    await hostAccess.close()
  }
}
