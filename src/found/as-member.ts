import type { UnmanagedMember } from '#etcd/found-member.ts'
import { accessTo, keyPathOf } from './access.ts'
import type { UnmanagedEtcd } from './etcd.ts'

/** Returns what commands need to know about an etcd that etcd-deploy has not set up. */
export function asMember(etcd: UnmanagedEtcd, now: Date): UnmanagedMember {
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
      const key = keyPathOf(etcd, path)
      return key === undefined || chain[0]?.isCa === true ? [] : [{ cert: path, key }]
    }),
  }
}
