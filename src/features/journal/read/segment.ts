import { createHash } from 'node:crypto'

/**
 * A file of the journal, in which the hosts save etcd's changes between backups. Each run of a host's timer appends to
 * its newest segment. That one is called open, and the finished ones closed. job/segments.sh reads the same names.
 */
export interface Segment {
  /** On a host, its name. In a directory of copies, its path. */
  file: string
  /** The host that has saved it. */
  node: string
  clusterId: string
  /** It has the revisions after this one, up to `last`. The two are equal if the cluster was idle. */
  after: number
  last: number
  /** The times of its first and its last run. */
  fromMs: number
  toMs: number
  sizeBytes: number
  /**
   * How far the host's clock is behind. `fromMs` and `toMs` are corrected for this, but the times in the file are not.
   */
  behindMs?: number
}

/** The place from which segments are read: the hosts, or a directory of copies. */
export interface SegmentStore {
  /** Throws `BrokenSegment`. */
  bytes(segment: Segment): Promise<Buffer>
  /**
   * Parses the notes of one kind: the lines with the time of a revision (`marks`), or with the TTL of a lease. Leaves
   * out what cannot be read.
   */
  notes<T>(
    kind: 'marks' | 'leases',
    segments: readonly Segment[],
    parse: (note: string, of: Segment) => T | undefined,
  ): Promise<T[]>
}

/**
 * The controller holds a segment in memory. A host closes one at 4 MiB, but a single run can add the size of a
 * database.
 */
export const mostSegmentBytes = 2 ** 31 - 1

/** A segment cannot be read, is damaged or lacks revisions. The message says why. */
export class BrokenSegment extends Error {}

/**
 * The name of a closed segment: `CLUSTER_ID-AFTER-LAST-FROM-TO-CHECKSUM-NODE.journal.gz`, with times in Unix seconds.
 * The name of a copy also has the cluster's name as a prefix.
 */
const named =
  /(?:^|[-/])([0-9a-f]{1,16})-(\d{1,15})-(\d{1,15})-(\d{1,11})-(\d{1,11})-([0-9a-f]{16})-([\w.-]{1,255})\.journal\.gz$/

/** Describes a segment by its name alone. Returns undefined if the name has another form. */
export function segmentOf(file: string, sizeBytes: number): Segment | undefined {
  const [, clusterId, after, last, from, to, , node] = named.exec(file) ?? []
  if (clusterId === undefined || node === undefined || Number(after) > Number(last)) return undefined
  const fromMs = 1000 * Number(from)
  const toMs = 1000 * Number(to)
  return { file, node, clusterId, after: Number(after), last: Number(last), fromMs, toMs, sizeBytes }
}

/**
 * Checks the bytes against the checksum in the file's name. An open segment has none there, but gzip has one for each
 * run.
 */
export function verified(file: string, bytes: Buffer): Buffer {
  const sum = named.exec(file)?.[6]
  if (sum === undefined || createHash('sha256').update(bytes).digest('hex').startsWith(sum)) return bytes
  throw new BrokenSegment('it does not match its checksum')
}
