import { isLoopback } from '#inventory/network/urls.ts'
import { rate, type DiagnosisFacts } from './facts.ts'
import type { AddressJson, LoadJson } from './model.ts'
import { ranked, ratio, sum } from './numbers.ts'
import type { HostRecord, Traffic, RecordedWriter } from './recording.ts'
import { belowText } from './wording.ts'

/**
 * Reports who loads the cluster during the sample (the ten seconds of measurement): writers from the WAL, and addresses
 * from the TCP counters.
 */
export function loadOf(facts: DiagnosisFacts): LoadJson {
  const { wal } = facts.recording
  const writers = wal?.now.map((writer) => {
    const [, group, resource] = /^\/registry\/(?:services\/|([^/]+)\/)?([^/]+)\/$/.exec(writer.prefix) ?? []
    return {
      client: writer.client ?? null,
      addresses: addressesOf(facts, writer),
      prefix: writer.prefix,
      // Kubernetes stores Nodes below `minions`, their former name.
      resource:
        resource === undefined ? null : [resource === 'minions' ? 'nodes' : resource, group ?? []].flat().join('.'),
      writesPerS: Number(perSecond(facts, writer.requests).toFixed(1)),
      bytesPerS: Math.round(perSecond(facts, writer.bytes)),
    }
  })
  return {
    writers: writers ?? null,
    writesRead: wal?.share ?? 0,
    addresses: trafficOf(facts.hosts),
    readsPerS: facts.newest === undefined ? null : Math.round(sum(facts.hosts, (host) => rate(host, 'reads'))),
  }
}

/** The bytes a second that these writers have written during the sample. */
export function bytesPerSecond(facts: DiagnosisFacts, writers = facts.recording.wal?.now ?? []): number {
  return sum(writers, ({ bytes }) => perSecond(facts, bytes))
}

/** Turns an amount in the part of the WAL that was read into a rate. */
function perSecond({ recording: { wal } }: DiagnosisFacts, amount: number): number {
  return wal === undefined ? 0 : amount / wal.share / wal.seconds
}

export function writerText({ client, prefix }: RecordedWriter, verb = 'writes'): string {
  return `${client ?? 'a client without a name'} ${verb}${belowText(prefix)}`
}

/** The client address with the highest value of `figure`. */
export function busiest({ sample }: HostRecord, figure: Exclude<keyof Traffic, 'address'>): Traffic | undefined {
  return ranked(sample?.clients ?? [], (each) => each[figure]).find((each) => each[figure] > 0)
}

function trafficOf(hosts: readonly HostRecord[]): AddressJson[] {
  const all = hosts.flatMap(({ sample }) => sample?.clients.map((each) => ({ ...each, seconds: sample.seconds })) ?? [])
  const addresses = [...Map.groupBy(all, ({ address }) => address)].map(([address, group]) => ({
    address,
    connections: sum(group, ({ connections }) => connections),
    receivedBytesPerS: Math.round(sum(group, (each) => each.receivedBytes / each.seconds)),
    sentBytesPerS: Math.round(sum(group, (each) => each.sentBytes / each.seconds)),
  }))
  const used = addresses.filter(({ connections }) => connections > 0)
  return ranked(used, (each) => each.receivedBytesPerS + each.sentBytesPerS).slice(0, 100)
}

/**
 * Infers where a writer runs. Returns an address if it alone has sent nearly enough bytes for this client's writes.
 * Otherwise, returns the machines to which the client's certificate is delivered.
 */
function addressesOf(facts: DiagnosisFacts, { client }: RecordedWriter): string[] {
  const { wal, deliveries } = facts.recording
  const clientWriters = wal?.now.filter((each) => each.client === client)
  const written = bytesPerSecond(facts, clientWriters)
  // An address is a candidate if etcd has received from it more than 30 % of the bytes that this client wrote.
  const candidates = trafficOf(facts.hosts).filter(({ receivedBytesPerS }) => ratio(receivedBytesPerS, written) > 0.3)
  // Requests through etcd's JSON gateway appear a second time, from the host itself.
  const plausible =
    candidates.length > 1 && client === undefined
      ? candidates.filter(({ address }) => !isLoopback(address))
      : candidates
  // A small writer's connections may be too short for the sample, so ignore an address that has sent far more.
  const [only, other] = plausible
  if (only !== undefined && other === undefined && only.receivedBytesPerS < 5 * written) return [only.address]
  return deliveries.filter((each) => each.client === client).map(({ machine }) => machine)
}
