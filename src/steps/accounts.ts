import { shellFile } from '#base/shell-file.ts'
import type { EtcdStep } from '#desired/state.ts'
import { changeEach } from './host-change.ts'

/** Creates the user and group of etcd, and the group whose members can read the admin certificate. */
export const accounts: EtcdStep = {
  name: 'accounts',
  next: ({ cluster }, observed) =>
    changeEach(observed, ({ accounts: existing, process, found }) => {
      const { user, group, adminGroup } = cluster.service
      const missing = [
        ...(existing.group ? [] : [`group ${group}`]),
        ...(existing.user ? [] : [`user ${user}`]),
        ...(existing.adminGroup ? [] : [`group ${adminGroup}`]),
      ].join(', ')
      if (missing === '') return undefined
      // An account that was deleted under a running member gets its IDs back, which the member's files still have.
      const isOurs = found === undefined && process?.environment['DEPLOYED_UNIT'] !== undefined
      const { uid = '', gid = '' } = (isOurs ? process.nextStart?.processIds : undefined) ?? {}
      return {
        what: `create ${missing}`,
        why: `${missing} missing`,
        script: { text: makeAccounts, args: [user, group, adminGroup, String(uid), String(gid)] },
        timeoutMs: 30_000,
        after: () => ({ accounts: { user: true, group: true, adminGroup: true } }),
      }
    }),
}

const makeAccounts = shellFile(import.meta.url, './make-accounts.sh')
