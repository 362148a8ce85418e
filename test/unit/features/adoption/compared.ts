import type { Raw } from '#editing/answers.ts'
import { compareSurvey, type AdoptionComparison } from '#features/adoption/differences/differences.ts'
import { inventoryOf } from '#features/adoption/inventory/inventory-of.ts'
import { validInventory } from '#features/adoption/inventory/valid-inventory.ts'
import type { SurveyedMember } from '#features/adoption/survey/survey.ts'
import { resolveUnmanagedEtcd } from '#found/etcd.ts'
import type { UnmanagedProcess } from '#found/processes.ts'
import type { Cluster } from '#inventory/model.ts'
import { makeCa, type KeyPair } from '#pki/ca.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { sansOf } from '#pki/sans.ts'
import { unmanagedMember, survey } from './samples.ts'

/** What `adopt` makes of these members. */
export function compared(...members: SurveyedMember[]): AdoptionComparison & { raw: Raw; cluster: Cluster } {
  const all = survey(...members)
  const { raw, examined } = validInventory(inventoryOf(all, { cluster: 'prod', ssh: undefined }), '/site/inventory.ts')
  if (examined.kind === 'wrong') throw new Error(`no inventory: ${JSON.stringify(examined.problems)}`)
  return { raw, cluster: examined.cluster, ...compareSurvey(examined.cluster, all) }
}

/** A member that runs as the user etcd with these flags. The member list has the URLs that it advertises. */
export async function started(
  index: number,
  flags: Record<string, string>,
  parts: Partial<UnmanagedProcess> = {},
): Promise<SurveyedMember> {
  const sample = unmanagedMember(index)
  const words = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)
  const process = { ...sample.etcd, account: 'etcd:etcd', arguments: words, certificates: [], ...parts }
  const etcd = await resolveUnmanagedEtcd(process as UnmanagedProcess)
  const urls = (flag: string, port: number): string[] => (etcd.settings[flag] ?? `http://localhost:${port}`).split(',')
  const entry = {
    ...sample.entry,
    name: etcd.settings['name'] ?? 'default',
    peerUrls: urls('initial-advertise-peer-urls', 2380),
    clientUrls: urls('advertise-client-urls', 2379),
  }
  return { ...sample, entry, etcd }
}

export function usualFlags(index: number, scheme: 'http' | 'https'): Record<string, string> {
  const at = `${scheme}://10.0.0.${index}`
  return {
    name: `s${index}`,
    'data-dir': '/var/lib/etcd',
    'listen-peer-urls': `${at}:2380`,
    'initial-advertise-peer-urls': `${at}:2380`,
    'listen-client-urls': `${at}:2379,${scheme}://127.0.0.1:2379`,
    'advertise-client-urls': `${at}:2379`,
    ...(scheme === 'https' && {
      'cert-file': '/ssl/etcd.crt',
      'key-file': '/ssl/etcd.key',
      'peer-cert-file': '/ssl/etcd.crt',
      'peer-key-file': '/ssl/etcd.key',
      'peer-trusted-ca-file': '/ssl/ca.crt',
      'peer-client-cert-auth': 'true',
    }),
  }
}

const about = { key: 'ecdsa-p256', subject: {}, notBefore: new Date() } as const

export function newCa(cluster: string): Promise<KeyPair> {
  return makeCa({ ...about, cluster, generation: 1, years: 1 })
}

/** The files that `usualFlags` names, with the key of the CA beside them. */
export async function tlsFiles(
  ca: KeyPair,
  names: readonly string[],
): Promise<Pick<UnmanagedProcess, 'certificates' | 'keys'>> {
  const leaf = await makeLeaf(ca, { ...about, ...sansOf(names), kind: 'server', cn: 'etcd', days: 30 })
  return {
    certificates: [
      { path: '/ssl/ca.crt', text: ca.certificate.pem },
      { path: '/ssl/etcd.crt', text: leaf.certificate.pem },
    ],
    keys: ['/ssl/ca.key', '/ssl/etcd.key'],
  }
}
