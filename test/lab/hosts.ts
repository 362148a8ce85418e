/** `LAB=2` to `LAB=9` create separate labs, with their own hosts, addresses and keys. */
export const labNumber = Number(process.env['LAB'] || '1')
if (!Number.isInteger(labNumber) || labNumber < 1 || labNumber > 9)
  throw new Error(`LAB=${process.env['LAB']}: must be a number from 1 to 9`)
const suffix = labNumber === 1 ? '' : `-${labNumber}`

/** The variables of docker-compose.test.yml. */
export const lab = {
  LAB_PROJECT: `etcd-deploy-lab${suffix}`,
  LAB_HOSTS: `etcd-lab${suffix}`,
  LAB_BRIDGE: `etcdlab${labNumber - 1}`,
  LAB_NET4: `10.213.${95 + labNumber}`,
  LAB_NET6: `fd00:213:${95 + labNumber}`,
  LAB_PORTS: String(219 + labNumber),
}

export const nodes = ['node1', 'node2', 'node3', 'node4', 'node5', 'node6', 'node7'] as const
export type NodeName = (typeof nodes)[number]
export type HostName = NodeName | 'bastion'
export const allHosts: HostName[] = [...nodes, 'bastion']

export interface LabHost {
  name: HostName
  container: string
  /** The IPv4 address in the lab's network. Docker Desktop does not route it from the machine. */
  address: string
  address6: string
  /** The port of sshd on 127.0.0.1. node7 has none, because it accepts only the bastion. */
  sshPort?: number
}

export function labHost(name: HostName): LabHost {
  const index = allHosts.indexOf(name)
  if (index === -1) throw new Error(`the lab has no host ${name}; its hosts: ${allHosts.join(', ')}`)
  const last = name === 'bastion' ? 0 : index + 1
  return {
    name,
    container: `${lab.LAB_HOSTS}-${name}`,
    address: `${lab.LAB_NET4}.1${last}`,
    address6: `${lab.LAB_NET6}::1${last}`,
    ...(name === 'node7' ? {} : { sshPort: Number(`${lab.LAB_PORTS}10`) + last }),
  }
}

/** Returns an address in the lab's network that no host uses. `last` must be 20 or more, but not 110 to 117, which are the second addresses of hosts. */
export function spareAddress(last: number): string {
  return `${lab.LAB_NET4}.${last}`
}

export function isHostName(name: string): name is HostName {
  return (allHosts as string[]).includes(name)
}
