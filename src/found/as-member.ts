import type { FoundMember } from '#etcd/found-member.ts'
import { accessTo, keyOf } from './access.ts'
import type { FoundEtcd } from './etcd.ts'

/** Returns what commands need to know about a found etcd. */
export function asMember(etcd: FoundEtcd, now: Date): FoundMember {
  const { pid, starter, executable, upS, settings, dataDir, walDir } = etcd
  const access = accessTo(etcd, now)
  return {
    pid,
    starter,
    executable,
    isOnHost: etcd.root === '',
    upS,
    settings: { ...settings, 'data-dir': dataDir, ...(walDir === undefined ? {} : { 'wal-dir': walDir }) },
    access: { ...access, etcdctl: access.etcdctl ?? '' },
    clients: etcd.certificates.flatMap(({ path, chain }) => {
      const key = keyOf(etcd, path)
      return key === undefined || chain[0]?.isCa === true ? [] : [{ cert: path, key }]
    }),
  }
}
