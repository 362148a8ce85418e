import { installRelease, writeFiles } from '../../found/on-hosts.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { fetchTarball } from '../support/site.ts'
import type { UnmanagedSite } from './found-site.ts'

export const handMadeVersion = '3.5.30'

/** Resets the hosts, and installs etcd's programs and an account for it. */
export async function prepareHosts(hosts: readonly NodeName[]): Promise<void> {
  await labReset([...hosts])
  await Promise.all(
    hosts.map(async (host) => {
      await installRelease(host, handMadeVersion, '/usr/local/bin')
      await hostOutput(host, 'useradd --system etcd && install -d -o etcd -m 700 /var/lib/etcd')
    }),
  )
}

/** Adds the lab's copy of the release to the inventory that `adopt` has written, as the hosts cannot download it. */
export async function useLabRelease(site: UnmanagedSite): Promise<void> {
  const binaries = `  binaries: { file: ${JSON.stringify(await fetchTarball(handMadeVersion))} },\n})\n`
  site.edit((text) => text.replace(/\}\)\n$/, () => binaries))
}

/** The flags of a member without peers and without TLS. */
export function singleMemberFlags(host: NodeName, scheme = 'http'): string {
  const { address } = labHost(host)
  return [
    `--name solo --data-dir /var/lib/etcd --initial-cluster solo=http://${address}:2380`,
    `--listen-peer-urls http://${address}:2380 --initial-advertise-peer-urls http://${address}:2380`,
    `--listen-client-urls ${scheme}://${address}:2379,${scheme}://127.0.0.1:2379 --advertise-client-urls ${scheme}://${address}:2379`,
  ].join(' ')
}

/** Writes, enables and restarts a unit. `unit` and `install` are further lines of these sections. */
export async function runUnit(
  host: NodeName,
  name: string,
  { service, unit = '', install = 'WantedBy=multi-user.target' }: { service: string; unit?: string; install?: string },
): Promise<void> {
  const text = `[Unit]\n${unit}\n[Service]\n${service}\n[Install]\n${install}\n`
  await writeFiles(host, { [`/etc/systemd/system/${name}.service`]: text })
  await hostOutput(host, `systemctl daemon-reload && systemctl enable ${name} && systemctl restart ${name}`)
}

/** Repeats a command on the host until it succeeds, for at most a minute. */
export async function untilSucceeds(host: NodeName, command: string): Promise<void> {
  await hostOutput(host, `for _ in $(seq 120); do if ${command}; then exit 0; fi; sleep 0.5; done; exit 1`)
}
