import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { compaction, isOn, protectionSettings } from '#etcd/settings/protections.ts'
import { memberToAsk } from '../ask-cluster.ts'
import { memberAccess } from '../etcdctl-shell.ts'
import type { ObserveContext } from '../hosts.ts'
import { reachedHosts, type ObservedState } from '../state.ts'

/** The program that regularly deletes old revisions. */
export type Compactor = 'etcd' | 'kube-apiserver' | 'none' | 'unknown'

/** kube-apiserver comes first, as it keeps less history than etcd. */
export async function observeCompactor(context: ObserveContext, observed: ObservedState): Promise<Compactor> {
  const byClient = await observeCompactingClient(context, observed)
  const processes = reachedHosts(observed).flatMap(([, { process }]) => process ?? [])
  // Only the leader compacts, and each member can become leader.
  const isByEtcd = processes.length > 0 && processes.every(({ environment }) => compactsItself(environment))
  return isByEtcd && byClient !== 'kube-apiserver' ? 'etcd' : byClient
}

async function observeCompactingClient(
  { cluster, connections, signal }: ObserveContext,
  observed: ObservedState,
): Promise<Exclude<Compactor, 'etcd'>> {
  const node = memberToAsk(cluster, observed)
  if (node === undefined) return 'unknown'
  const script = { text: findKey, args: [...memberAccess(cluster, node), apiserverKey] }
  const options = { what: 'ask whether kube-apiserver compacts', signal, timeoutMs: 10_000 }
  const { code, stdout } = await runScript(hostOf(connections, node.name), script, options)
  if (code !== 0) return 'unknown'
  return stdout.includes(apiserverKey) ? 'kube-apiserver' : 'none'
}

/** kube-apiserver writes this key before each of its compactions, by default every five minutes. */
const apiserverKey = 'compact_rev_key'

/** Whether a member with this environment compacts by itself. `0` and `0s` switch it off. */
export function compactsItself(environment: Readonly<Record<string, string>> | undefined): boolean {
  return isOn(compaction, protectionSettings(environment ?? {}))
}

export function retentionAdvice(): string {
  return `set 'auto-compaction-retention': '1h' in the settings of the inventory, then run ${suggest`up`}`
}

const findKey = shellFile(import.meta.url, '../probe/find-key.sh')
