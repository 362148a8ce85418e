/** What starts an etcd that etcd-deploy has not set up. */
export type Starter =
  /** `isPackaged`: the file belongs to a package of the distribution. */
  | { kind: 'unit'; name: string; file: string; isPackaged: boolean; isEnabled: boolean }
  /** The unit runs more than this etcd, like that of supervisord or sshd. `others` names its other processes. */
  | { kind: 'shared'; name: string; others: readonly string[] }
  /** A static Pod: the kubelet runs it as long as this file exists. */
  | { kind: 'manifest'; file: string }
  /** A Pod whose manifest was not found. */
  | { kind: 'pod' }
  | { kind: 'container' }
  | { kind: 'unknown' }

/**
 * Matches the unit names that systemd allows. Names from hosts are checked, because suggested commands contain them.
 */
export const unitName = /^\w[\w:.@\\-]{0,254}$/

/** `as unit etcd.service` */
export function starterText(starter: Starter): string {
  switch (starter.kind) {
    case 'unit':
      return `as unit ${starter.name}`
    case 'shared':
      return `inside the unit ${starter.name}`
    case 'manifest':
      return `as a static Pod (${starter.file})`
    case 'pod':
      return 'as a Pod'
    case 'container':
      return 'in a container'
    case 'unknown':
      return 'without a unit'
  }
}

/** A running member that another tool or a person has set up. */
export interface UnmanagedMember {
  pid: string
  starter: Starter
  executable: string
  /** The member runs in no container, so its paths are those of the host. */
  isOnHost?: boolean
  /** The member's uptime in seconds, at the time of the observation. */
  upS: number
  /** The member's settings, by the names of etcd's flags. */
  settings: Readonly<Record<string, string>>
  /** How programs on its host reach it. Without TLS, the paths of the certificates are empty. */
  access: { url: string; etcdctl: string; ca: string; cert: string; key: string }
  /** The certificates with a key that its host has, whether the member admits them or not. */
  clients?: readonly { cert: string; key: string }[]
  /**
   * `adopt --convert` restarts the member as a unit of etcd-deploy, and then checks that it listens on the same sockets
   * and admits the same clients. The user has accepted a change of these, so they are not compared.
   */
  accepted?: { sockets?: boolean; clients?: boolean }
}
