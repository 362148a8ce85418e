import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { hideHosts } from './lost-hosts.ts'

/** Makes a host look dead, without the wait for a login in each command. Returns the function that brings it back, as a boot does. */
export async function loseHost(host: NodeName): Promise<() => Promise<unknown>> {
  await hostOutput(host, 'systemctl stop etcd')
  const show = await hideHosts([host])
  return () => show().then(() => hostOutput(host, 'systemctl start --no-block etcd'))
}
