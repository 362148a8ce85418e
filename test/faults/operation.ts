import type { Clients } from '../instruments/recorder.ts'
import type { NodeName } from '../lab/lab.ts'
import type { FaultCluster } from './fault-cluster.ts'

/** One way to call a command that changes the cluster. It can be prepared again and again on the same cluster. */
export interface Operation {
  /** The command as typed on the command line. */
  command: string
  /** Names the variant if a command has several. */
  variant?: string
  /**
   * What clients can expect meanwhile. `served`: no write fails. `stopped`: the cluster is stopped for a while, and then has all data.
   * `none`: there is no cluster before or after the command.
   */
  clients: 'served' | 'stopped' | 'none'
  /** Long operations run first, so that both labs end at about the same time. */
  long?: true
  /** `begin` resets the hosts, so it needs no cluster. */
  resets?: true
  /** Afterwards the cluster has another release, CA or address. Trials run in any order, so the next one gets a new cluster. */
  leavesOther?: true
  /** Several changes of a host have the same name, and differ in their reasons. */
  byReason?: true
  /** The command is refused after it has finished, because there is a cluster then. */
  once?: true
  /** Exit code 4 is a success too: the verdict depends on the test machine. */
  mayDiffer?: true
  /** The message of the one warning for which `status` must exit with 4 afterwards. */
  leavesAttention?: string
  /** For a command that prints no events: returns the host on which it works now. That moment counts as its only event. */
  busyHost?: () => Promise<NodeName | undefined>
  /** Changes a healthy cluster so that the command has everything to do. */
  begin(cluster: FaultCluster): Promise<Begun>
}

export interface Begun {
  /** The arguments after the name of the command. */
  args: string[]
  /** Other arguments that also finish the operation once it has its record. They are tested alternately with the same arguments. */
  finish?: string[]
  /**
   * Returns clients for the members that are never down. By default these are all members. With `follow` it is called repeatedly during
   * the run.
   */
  clients?: () => Promise<Clients>
  follow?: true
  /** The only host that a fault may hit, because the others are lost. */
  survivor?: NodeName
  /** Checks the result of the command and restores a healthy cluster. `runs`: how often the command was started. */
  end?: (runs: number, after: { hasBooted: boolean }) => Promise<void>
}

/** For example `up: a change of settings`. */
export function nameOf({ command, variant }: Pick<Operation, 'command' | 'variant'>): string {
  return variant === undefined ? command : `${command}: ${variant}`
}
