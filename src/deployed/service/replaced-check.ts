import { shellFile } from '#base/shell-file.ts'
import type { Cluster } from '#inventory/model.ts'
import { layoutOf } from '../layout.ts'

/** The script with which a member finds out before its start that a restore has replaced its cluster. */
export const replacedCheckScript: string = shellFile(import.meta.url, './refuse-if-replaced.sh')

/** The script writes this message to the journal. diagnosis.ts searches for it. */
export const replacedMessage = 'etcd-deploy: refusing to start: the cluster of this member was replaced'

/**
 * The shell command in the unit that runs the script. It fails only if the script refuses, and not if that is missing
 * or broken. systemd turns `$$` into `$`.
 */
export function replacedCheckCommand(cluster: Cluster): string {
  const { replacedCheck, etcdctl, refusal } = layoutOf(cluster)
  return `/bin/sh ${replacedCheck} ${etcdctl} ${refusal}; [ $$? != 78 ]`
}
