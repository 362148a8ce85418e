import { join } from 'node:path'

import { hashOfFiles } from '../../gate/where-run.ts'
import { cachedFolder } from '../cached-folder.ts'
import { cache } from '../folders.ts'
import { labHost, type NodeName } from '../hosts.ts'
import { hostOutput } from '../on-host.ts'
import { mustRun } from '../process.ts'

/** Adds a round trip of `roundTripMs` to the connections from the hosts `far` to this host's peer port, also after a boot. Needs Go. */
export async function delayPeers(host: NodeName, far: readonly NodeName[], roundTripMs: number): Promise<void> {
  const { address, container } = labHost(host)
  await mustRun('docker', ['cp', await buildRelay(), `${container}:/usr/local/sbin/lab-delay`])
  const sources = far.map((name) => labHost(name).address).join(',')
  const unit = `[Unit]
Before=etcd.service
[Service]
ExecStart=/usr/local/sbin/lab-delay -listen :12380 -to ${address}:2380 -delay ${roundTripMs / 2}ms
ExecStartPost=iptables -w -t nat -A PREROUTING -s ${sources} -p tcp --dport 2380 -j REDIRECT --to-ports 12380
[Install]
WantedBy=multi-user.target
`
  await hostOutput(host, 'cat >/etc/systemd/system/lab-delay.service && systemctl enable --now lab-delay', unit)
}

async function buildRelay(): Promise<string> {
  const source = join(import.meta.dirname, 'main.go')
  const folder = await cachedFolder(
    join(cache, 'delay', hashOfFiles(['main.go'], import.meta.dirname)),
    async (scratch) => {
      const options = { cwd: scratch, env: { CGO_ENABLED: '0' }, timeoutMs: 600_000 }
      await mustRun('go', ['build', '-trimpath', '-o', 'bin/relay', source], options)
      return join(scratch, 'bin')
    },
  )
  return join(folder, 'relay')
}
