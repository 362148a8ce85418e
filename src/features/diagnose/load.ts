import { isLoopback } from '#inventory/network/urls.ts'
import { rate, type Facts } from './facts.ts'
import type { AddressJson, LoadJson } from './model.ts'
import { ranked, ratio, sum } from './numbers.ts'
import type { HostRecord, Traffic, Writer } from './recording.ts'
import { belowText } from './wording.ts'

export function loadOf(facts: Facts): LoadJson {
  const { wal } = facts.recording
  const writers = wal?.now.map((writer) => {
    const [, group, resource] = /^\/registry\/(?:services\/|([^/]+)\/)?([^/]+)\/$/.exec(writer.prefix) ?? []
    return {
      client: writer.client ?? null,
      addresses: addressesOf(facts, writer),
      prefix: writer.prefix,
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
export function bytesPerSecond(facts: Facts, writers = facts.recording.wal?.now ?? []): number {
  return sum(writers, ({ bytes }) => perSecond(facts, bytes))
}

/** Turns an amount in the part of the WAL that was read into a rate. */
function perSecond({ recording: { wal } }: Facts, amount: number): number {
  return wal === undefined ? 0 : amount / wal.share / wal.seconds
}

export function writerText({ client, prefix }: Writer, verb = 'writes'): string {
  return `${client ?? 'a client without a name'} ${verb}${belowText(prefix)}`
}

/** The address that leads in a figure. */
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

/** An address is named if no other one has sent nearly enough for the writes of this client. */
function addressesOf(facts: Facts, { client }: Writer): string[] {
  const { wal, deliveries } = facts.recording
  const own = wal?.now.filter((each) => each.client === client)
  const written = bytesPerSecond(facts, own)
  const able = trafficOf(facts.hosts).filter(({ receivedBytesPerS }) => ratio(receivedBytesPerS, written) > 0.3)
  // Requests through etcd's JSON gateway appear a second time, from the host itself.
  const outside = able.length > 1 && client === undefined ? able.filter(({ address }) => !isLoopback(address)) : able
  // A small writer may use connections that are too short for the sample.
  const [only, other] = outside
  if (only !== undefined && other === undefined && only.receivedBytesPerS < 5 * written) return [only.address]
  return deliveries.filter((each) => each.client === client).map(({ machine }) => machine)
}
