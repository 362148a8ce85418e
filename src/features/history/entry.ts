import type { Cluster } from '#inventory/model.ts'

/** One command that has changed the cluster. */
export interface HistoryEntry {
  /** When the command began, by the clock of its controller, RFC 3339. */
  time: string
  /** Absent if the command has no result yet or was killed, and in entries of 1.1.0 and earlier. */
  ended?: string
  administrator: string
  controller: string
  command: string
  /** `interrupted`: by Ctrl-C, or the controller or its connection was lost. */
  result: 'done' | 'paused' | 'failed' | 'interrupted' | 'running'
  /** The user has accepted a loss of the quorum, with `--allow-downtime` or by answering its question. */
  allowsDowntime?: true
  /** The version of etcd-deploy. */
  version: string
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

export function runOf(token: string): string {
  return token.slice(0, 12)
}
