import type { UnmanagedEtcd } from '#found/etcd.ts'
import { accountProblem, dropInProblem } from '#inventory/names.ts'

/** The key `service` of an inventory. `dropIn` has further lines for the unit. */
export interface ServiceOf {
  name: string
  user: string
  group: string
  gomaxprocs?: number
  dropIn?: string[]
}

/**
 * Builds the inventory's `service` for members that another tool has set up: a unit with a name of its own, and the
 * account, dependencies and limits (`tuning`) that they have now.
 */
export function serviceOf(cluster: string, etcds: readonly UnmanagedEtcd[]): ServiceOf {
  const name = unitFor(cluster, etcds)
  const [user = name, group = name] = keptAccount(etcds)
  const limits = (etcds[0]?.tuning ?? []).filter((line) => etcds.every(({ tuning }) => tuning.includes(line)))
  const maxProcs = limits.flatMap((line) => /^Environment=GOMAXPROCS=(\d+)$/.exec(line)?.[1] ?? []).at(-1)
  const mayShareAccount = [user, group].some((account) => !account.startsWith('etcd'))
  const dropIn = [
    ...keptDependencies(etcds),
    ...limits.filter((line) => dropInProblem(line) === undefined),
    ...(mayShareAccount ? [keepIpc] : []),
  ]
  return {
    name,
    user,
    group,
    ...(maxProcs !== undefined && { gomaxprocs: Number(maxProcs) }),
    ...(dropIn.length > 0 && { dropIn }),
  }
}

/**
 * Keeps an `After=` line if any member has it, as it has no effect on a host that lacks the other unit. Keeps any other
 * dependency only if all members have it, as it starts a unit or fails without it.
 */
function keptDependencies(etcds: readonly UnmanagedEtcd[]): string[] {
  const all = etcds.map(({ dependencies = [], starter, root }) => {
    if (starter.kind !== 'unit') return []
    // `root` is empty unless etcd runs in a container. Our unit needs no container runtime.
    const isOfContainer = (line: string): boolean => root !== '' && /=(docker|containerd|podman|crio)\./.test(line)
    return dependencies.filter((line) => !isOfContainer(line))
  })
  // Drop dependencies on the previous unit. After the conversion it is masked, or runs nothing and is itself ordered
  // after our unit.
  const previous = etcds.flatMap(({ starter }) => ('name' in starter ? [starter.name] : []))
  return [...new Set(all.flat())]
    .filter((line) => !previous.some((name) => line.endsWith(`=${name}`)))
    .filter((line) => line.startsWith('After=') || all.every((lines) => lines.includes(line)))
}

/** When the unit stops, systemd would remove the shared memory of its account, which may also run PostgreSQL. */
export const keepIpc = 'RemoveIPC=no'

/** Whether a line of a unit limits who may connect. */
export function isNetworkFilter(line: string): boolean {
  return /^(IP|RestrictNetwork)/.test(line)
}

/**
 * Keeps the members' account if possible: Ansible roles reset the owner of the data at each run, so another account
 * would lose access. A container's account is not kept, as it means nothing on the host.
 */
function keptAccount(etcds: readonly UnmanagedEtcd[]): string[] {
  const [account = '', ...others] = new Set(etcds.map((etcd) => etcd.account))
  const parts = account.split(':')
  const isUsable = parts[0] !== 'root' && parts.every((part) => accountProblem(part) === undefined)
  const isPermanentOnHosts = etcds.every(({ root, isAccountTransient }) => root === '' && isAccountTransient !== true)
  return others.length === 0 && isUsable && isPermanentOnHosts ? parts : []
}

/** The previous tool may restart `etcd.service`, so the unit has another name. */
function unitFor(cluster: string, etcds: readonly UnmanagedEtcd[]): string {
  const name = (cluster.startsWith('etcd') ? cluster : `etcd-${cluster}`).toLowerCase().replaceAll(/[^a-z0-9_-]/g, '-')
  const taken = etcds.flatMap(({ account, starter }) => [account.split(':')[0], 'name' in starter ? starter.name : ''])
  // The second cluster of kubespray is called etcd-events.
  const isTaken = taken.includes(name) || taken.includes(`${name}.service`)
  // The name also serves as that of an account, which may have 32 characters.
  return isTaken ? `${name.slice(0, 24)}-adopted` : name.slice(0, 32)
}
