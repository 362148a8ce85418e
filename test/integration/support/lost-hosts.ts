import { readFileSync } from 'node:fs'

import { hostOutput, type NodeName } from '../../lab/lab.ts'
import type { Site } from './site.ts'
import { untilHealthy } from './until-healthy.ts'

const rule = (ports: string): string =>
  `INPUT ! -i lo -p tcp -m multiport --dports ${ports} -j REJECT --reject-with icmp-host-unreachable`

/** Makes ports answer "no route to host", like those of a dead host but without the wait. Returns the function that undoes it. */
export async function hideHosts(hosts: readonly NodeName[], ports = '22,2379,2380'): Promise<() => Promise<unknown>> {
  const onAll = (command: string) => Promise.all(hosts.map((host) => hostOutput(host, command)))
  await onAll(`iptables -w -I ${rule(ports)}`)
  return () => onAll(`iptables -w -D ${rule(ports)}`)
}

/** Asks only the member of its own host. */
export const ownEtcdctl = 'etcdctl --endpoints https://127.0.0.1:2379'

export function untilLeaderless(host: NodeName): Promise<void> {
  return untilHealthy(async () =>
    (await hostOutput(host, `${ownEtcdctl} endpoint status -w fields`)).includes('"Leader" : 0\n'),
  )
}

/** Returns the names of the nodes in the file, which the program may have edited. */
export function nodesInFile({ file }: Site): string[] {
  return readFileSync(file, 'utf8').match(/(?<=")node\d(?=":)/g) ?? []
}
