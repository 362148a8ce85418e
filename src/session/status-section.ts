import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import type { RejectedSource } from '#observe/network/rejected-sources.ts'
import type { ObservedWire } from '#observe/network/tls-endpoints.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Colors } from '#ui/colors.ts'
import type { MachineContext } from './machines.ts'

/**
 * The part of `status` about one subject. It reads either the hosts or other machines, and `evaluate` turns the
 * result into its keys of the JSON. Text, exit code and metrics come from these keys alone.
 */
export interface StatusSection<Json = object, Found = unknown> {
  /** Reads the hosts of the members, in parallel with the last requests of `status`. */
  read?(context: ObserveContext, pki: PkiStore | undefined, observed: ObservedState): Promise<Found>
  /** Runs beside the first reading of the hosts, which saves a round trip. If it returns undefined, `read` follows. */
  readEarly?(context: ObserveContext): Promise<Found | undefined>
  /** Reads other machines as soon as `status` starts. This needs logins, so `--watch` does it only once a minute. */
  readMachines?(context: MachineContext): Promise<Found>
  evaluate(facts: StatusFacts, reading: Found | undefined): { json: Json; warnings?: StatusWarning[] }
  /** Returns true to make the exit code 4. */
  needsAttention(json: Json): boolean
  /** Returns the lines below the table, which name only problems and their fixes. */
  lines(json: Json & { operation: object | null }, colors: Colors): string[]
  /** Returns a line for below the headline. */
  summary?(json: Json): string | undefined
  /** Returns what the headline suggests instead of `up` if nothing is deployed. */
  insteadOfUp?(json: Json): string | undefined
  metrics?: readonly Metric<Json>[]
  /** Returns further certificates for the metric of their expiry. */
  expiries?(json: Json): CertificateExpiry[]
  /** Returns what the column CERTS counts, besides the members, in the table of several clusters. */
  certsColumn?(json: Json): { notAfter: string[]; isDue: boolean }
}

/** What `status` itself has read. */
export interface StatusFacts {
  cluster: Cluster
  observed: ObservedState
  /** What connections to each member's ports have shown: the certificates that it presents, and its metrics. */
  wire: ReadonlyMap<NodeName, ObservedWire>
  /** Members that connect to their peers from an address that their certificate does not name. */
  rejected?: readonly RejectedSource[]
  /** Undefined if no member has answered. */
  clusterId: string | undefined
  operation?: OperationRecord | undefined
  now: Date
}

export interface StatusWarning {
  code?: string | undefined
  host: string | undefined
  message: string
  next: string[]
  severity: Severity
}

/**
 * `error` gives exit code 1: data is wrong, or a member does not work. `attention` gives 4: an outage or a loss follows
 * if nobody acts, or a check of that kind could not run. A `note` leaves the exit code at 0.
 */
export type Severity = 'error' | 'attention' | 'note'

/** A gauge of Prometheus. */
export interface Metric<Json> {
  name: string
  help: string
  samples(json: Json): MetricSample[]
}

export type MetricSample = [labels: Record<string, string>, value: number]

export interface CertificateExpiry {
  host: string
  use: string
  notAfter: string | null
}

/** Converts a time in RFC 3339 to the value of a metric. */
export function unixSeconds(time: string): number {
  return Math.floor(Date.parse(time) / 1000)
}
