import type { Cluster } from '#inventory/model.ts'

/** One command that has changed the cluster, taken data out of it, or run a program on its hosts. */
export interface HistoryEntry {
  /** When the command began, by the clock of its controller, RFC 3339. */
  time: string
  /** Absent if the command has no result yet or was killed, and in entries of 1.1.0 and earlier. */
  ended?: string
  administrator: string
  controller: string
  command: string
  /**
   * `interrupted`: by Ctrl-C, or the controller or its connection was lost. `begun`: a command without a lock, of which
   * it is unknown whether it still runs or was killed.
   */
  result: 'done' | 'paused' | 'failed' | 'interrupted' | 'running' | 'begun'
  /** The user has accepted a loss of the quorum, with `--allow-downtime` or by answering its question. */
  allowsDowntime?: true
  /** The version of etcd-deploy. */
  version: string
  /** The fingerprints of the SSH keys that the hosts have accepted. Entries of 1.4.0 and earlier lack the keys from here on. */
  sshKeys?: string[]
  /** The commit of the inventory. `modified`: the inventory or a file that it imports differs from that commit. */
  git?: { commit: string; modified: boolean }
  /** The URL of the CI job. */
  ciJob?: string
  /** The keys in which the inventory differs from the one that was applied before. */
  changedKeys?: string[]
}

/** A line of the file, as JSON. A run writes a line when it begins to change hosts, and one for each later result. */
export interface HistoryLine extends HistoryEntry {
  /** The start of the token with which the run holds the lock. */
  run: string
  /** A host keeps its history when it joins another cluster. Absent in lines of 1.3.0 and earlier. */
  cluster?: string
  /** Counts the lines of a run. The line with the highest number has the result. */
  number: number
}

/**
 * The history is in /var/log, because `down` removes the cluster's other files, and the history must show who ran it.
 */
export function historyPath({ service }: Pick<Cluster, 'service'>): string {
  return `/var/log/etcd-deploy/${service.name}.history`
}

/** Commands without a lock have a file of their own, so that frequent snapshots push no change out of the history. */
export function accessPath({ service }: Pick<Cluster, 'service'>): string {
  return `/var/log/etcd-deploy/${service.name}.access`
}

/** A host accepts no longer list. */
export const maxListLength = 100

export function runOf(token: string): string {
  return token.slice(0, 12)
}
