import { hostOutput, type NodeName } from '../../lab/lab.ts'

/** A host keeps the lock of a killed run for a moment, and until then skips each start of a member that the run has stopped. */
export async function untilUnlocked(hosts: readonly NodeName[]): Promise<void> {
  await Promise.all(hosts.map((host) => hostOutput(host, 'flock -w 30 /run/etcd-deploy/etcd/controller.lock true')))
}
