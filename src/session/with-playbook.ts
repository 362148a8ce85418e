import type { Cluster } from '../inventory/model.ts'
import { ownProbes } from '../observe/probe/answers.ts'
import type { Playbook } from '../steps/playbook.ts'
import type { EtcdProvider } from './etcd-provider.ts'
import type { HostsProvider } from './hosts-provider.ts'

/** Adds the probes and the check of a playbook to the provider. */
export function withPlaybook<P extends EtcdProvider | HostsProvider>(
  provider: P,
  playbook: Pick<Playbook, 'stages' | 'check'>,
  cluster: Cluster,
): P {
  const [probes, check] = [provider.probes, provider.check.bind(provider)]
  const own = ownProbes(playbook.stages)
  provider.probes = (host: string, when?: 'before changes' | 'during changes') => [...probes(host, when), ...own]
  provider.check = (observed) => [...check(observed), ...(playbook.check?.(cluster, observed) ?? [])]
  return provider
}
