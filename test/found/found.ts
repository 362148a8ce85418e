import type { NodeName } from '../lab/lab.ts'

/** Sets up a cluster on the lab's hosts like another tool or a guide, without etcd-deploy. */
export interface UnmanagedKind {
  /** The hosts must be new. Returns when all members answer. */
  build(hosts: readonly NodeName[]): Promise<UnmanagedCluster>
}

export interface UnmanagedCluster {
  /** The client URLs, for clients on the controller. */
  endpoints: readonly string[]
  /** Paths on the controller. The cluster accepts this client certificate. */
  tls?: ClientFiles
  /** The path of the CA's key on the controller, if it is on no host. */
  caKey?: string
  /** What the other tool does later and that can end a member, such as `apt purge`. Each returns its output. */
  later?: Readonly<Record<string, (host: NodeName) => Promise<string>>>
}

export interface ClientFiles {
  ca: string
  cert: string
  key: string
}
