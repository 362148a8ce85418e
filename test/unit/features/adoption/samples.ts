import type { ClusterSurvey, SurveyedMember } from '#features/adoption/survey/survey.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'

/** A member without TLS, as a guide leaves it. */
export function unmanagedMember(
  index: number,
  settings: Record<string, string> = {},
  parts: Partial<UnmanagedEtcd> = {},
): SurveyedMember {
  const address = `10.0.0.${index}`
  const peer = `http://${address}:2380`
  const client = `http://${address}:2379`
  return {
    entry: { id: `a${index}`, name: `s${index}`, peerUrls: [peer], clientUrls: [client], isLearner: false },
    address,
    status: undefined,
    error: undefined,
    etcd: {
      pid: '7',
      executable: '/usr/local/bin/etcd',
      version: '3.5.21',
      upS: 60,
      cwd: '/',
      account: 'root:root',
      parent: 'systemd',
      root: '',
      data: '/var/lib/etcd',
      dataDir: '/var/lib/etcd',
      walDir: undefined,
      arguments: [],
      environment: [],
      config: undefined,
      starter: {
        kind: 'unit',
        name: 'etcd.service',
        file: '/etc/systemd/system/etcd.service',
        isPackaged: false,
        isEnabled: true,
      },
      isDeleted: false,
      tuning: [],
      etcdctl: '/usr/local/bin/etcdctl',
      certificates: [],
      keys: [],
      settings: { name: `s${index}`, 'listen-peer-urls': peer, 'listen-client-urls': client, ...settings },
      ...parts,
    },
  }
}

export function survey(...members: SurveyedMember[]): ClusterSurvey {
  return { clusterId: 'c1', members, isAuthOn: false, v2Keys: [], besides: [] }
}
