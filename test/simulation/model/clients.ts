import { hashOf } from './passwords.ts'
import { quotaOn } from './replication.ts'
import { largeBytes, withKey, type Store } from './store.ts'
import type { World } from './world.ts'

/** What clients do, or the user with etcdctl. Each function returns the cluster's new store. */
export const clientActs: Record<string, (world: World, argument: string) => Store> = {
  put: ({ etcd }, key) => withKey(etcd.store, key),
  /** Like `put`, but without a leader the client gets an error. */
  'try-put': ({ etcd }, key) => (etcd.leader === undefined ? etcd.store : withKey(etcd.store, key)),
  'put-large': ({ etcd }, key) => ({ ...withKey(etcd.store, key), liveBytes: largeBytes }),
  /** Someone gives root a password that neither the inventory nor the hosts have. */
  'change-password': ({ etcd: { store } }) => {
    const users = { ...store.auth.users, root: { roles: ['root'], hash: hashOf('forgotten') } }
    return { ...store, auth: { ...store.auth, users, revision: store.auth.revision + 1 } }
  },
  disarm: ({ etcd }) => ({ ...etcd.store, alarms: [] }),
  /** Clients fill the quota. The present values take this percentage of it, and old ones the rest. */
  fill: ({ etcd, machines }, percent) => {
    const quota = Math.min(...machines.map(quotaOn))
    const liveBytes = Math.floor((quota * Number.parseInt(percent)) / 100)
    return { ...withKey(etcd.store, 'filling'), liveBytes, historyBytes: quota - liveBytes }
  },
}
