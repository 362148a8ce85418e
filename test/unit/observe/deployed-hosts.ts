import { chmodSync, cpSync, globSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { layoutOf } from '#deployed/layout.ts'
import { desiredMembers } from '#desired/build-members.ts'
import { ClusterPki } from '#desired/cluster-pki.ts'
import { onceInstalled, textFile } from '#desired/file.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { ObservedFile, ReachedHost } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { openState } from '#state/state.ts'
import { host } from './samples.ts'

export interface Deployed {
  hosts: Map<string, ReachedHost>
}

/** The cluster on another controller, with a copy of its `pki/` as it is now, or with none. */
export function onController(of: Cluster, pki: 'copied' | 'none'): Cluster {
  const folder = mkdtempSync(join(tmpdir(), 'controller-'))
  const dir = join(folder, 'pki')
  if (pki === 'copied') {
    cpSync(of.pki.dir, dir, { recursive: true })
    for (const path of [dir, ...globSync(`${dir}/**/*`)]) chmodSync(path, 0o700)
  }
  return { ...of, file: join(folder, 'inventory.ts'), pki: { ...of.pki, dir } }
}

export async function storeOf(of: Cluster): Promise<PkiStore> {
  const store = await openState(of).openPkiToSign()
  if (store === undefined) throw new Error('the controller has no pki/')
  return store
}

/** Issues the due certificates, and returns the hosts as `up` leaves them. Every file has its text, also a key. */
export async function deploy(of: Cluster, clusterId = 'cc'): Promise<Deployed> {
  const now = Date.now()
  const formed = { cluster: of.name, clusterId, token: 't', formedAt: new Date(now).toISOString() }
  const clock = { hostMs: now, earliestMs: now, latestMs: now }
  const hosts = new Map(
    of.nodes.map(({ name, peer }): [string, ReachedHost] => {
      const hostState = host(of, name, { clock, formed, addresses: [{ address: peer.address, device: 'eth0' }] })
      return [name, { ...hostState, etcd: hostState.etcd && { ...hostState.etcd, clusterId } }]
    }),
  )
  const formation = { kind: 'formed', token: 't', clusterId } as const
  const pki = new ClusterPki({ cluster: of, state: openState(of), emit: () => {} })
  const store = await pki.write(await pki.open(), { hosts }, formation)
  const about = { store, peerName: store.peerName, due: [], brought: new Map() }
  const at = layoutOf(of)
  for (const [name, member] of desiredMembers({ cluster: of, observed: { hosts }, formation, ...about })) {
    const all = [
      ...member.certificates.flatMap(({ files }) => files),
      ...Object.values(member.featureFiles).flat(),
      member.env,
      member.unit,
      ...[at.formed, at.binarySums].map((path) => textFile(path, '', rights)),
    ]
    const files = new Map(
      all.map((file): [string, ObservedFile] => {
        const bytes = Buffer.from(file.content.kind === 'bytes' ? file.content.bytes : [])
        return [
          file.path,
          { ...onceInstalled(file), text: bytes.toString(file.path === at.clientCrl ? 'base64' : 'utf8') },
        ]
      }),
    )
    for (const path of ['', '/snap', '/wal']) files.set(`${clusterOn(of, name).paths.data}/member${path}`, directory)
    const process = { executable: at.etcd, upS: 90, environment: member.environment }
    hosts.set(name, { ...(hosts.get(name) as ReachedHost), files, process })
  }
  return { hosts }
}

/** Replaces the text of a file on one host, or deletes the file. */
export function withFile({ hosts }: Deployed, name: string, path: string, text: string | undefined): Deployed {
  const hostState = hosts.get(name) as ReachedHost
  const files = new Map(hostState.files)
  if (text === undefined) files.delete(path)
  else files.set(path, onceInstalled(textFile(path, text, rights)))
  return { hosts: new Map(hosts).set(name, { ...hostState, files }) }
}

const rights = { mode: 0o700, owner: 'etcd', group: 'etcd' }
const directory = { type: 'directory', ...rights, size: 1, modifiedS: 1 } as const
