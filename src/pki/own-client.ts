import type { IssuedLeaf } from './state.ts'

/** The client certificate of the controller. Its user in etcd is root, which has all permissions. */
export const ownClient = 'admin'

/** Names the client certificate of `etcdctl` on one host. Names of clients cannot contain `@`. */
export function hostAdminName(node: string): string {
  return `${ownClient}@${node}`
}

/** Whether this names the admin certificate of the controller or of a host. */
export function isAdminName(name: string): boolean {
  return name === ownClient || name.startsWith(hostAdminName(''))
}

/** Whether a certificate belongs to one of the user's clients, and not to a member or an admin. */
export function isUsersClient({ name, kind }: Pick<IssuedLeaf, 'name' | 'kind'>): boolean {
  return kind === 'client' && !isAdminName(name)
}

/** Returns the node whose host gets this certificate of a member or an admin, or else a name that begins with `@`. */
export function holderName({ name, kind }: Pick<IssuedLeaf, 'name' | 'kind'>): string {
  if (kind !== 'client') return name
  return name === ownClient ? '@controller' : name.replace(hostAdminName(''), '')
}
