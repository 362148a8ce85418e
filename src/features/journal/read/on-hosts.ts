import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import type { Cluster } from '#inventory/model.ts'
import { listedOnce } from '#observe/disk/listed-once.ts'
import { readUnlessHanging } from '#observe/disk/unless-hanging.ts'
import type { Session } from '#session/session.ts'
import { cleanLine } from '#ui/text.ts'
import { secondsText } from '#ui/units.ts'
import { Journal } from './journal.ts'
import { BrokenSegment, mostSegmentBytes, segmentOf, verified, type Segment, type SegmentStore } from './segment.ts'

type Context = Pick<Session, 'cluster' | 'connections' | 'signal'>

/**
 * The journal is the log of etcd's writes between backups, which the hosts save regularly in files called segments.
 * This is the listing of one host. Each restore gives the cluster a new ID, so it may cover several cluster IDs.
 */
export interface HostJournal {
  host: string
  segments: Segment[]
  /** By cluster ID: the revision of the newest good backup. */
  backups: ReadonlyMap<string, number>
  /** By cluster ID: the last time at which `backup.copyWith` had copied everything, in Unix seconds. */
  copiedS: ReadonlyMap<string, number>
  /** The cause, if the host's last attempt to save the journal has failed. */
  failed?: string | undefined
  /** The cause, if the journal could not be listed. */
  notListed?: string
}

/**
 * Lists the segments on all hosts that can be reached, and returns a function that gives the journal of a cluster ID.
 * Without `backup.journal` in the inventory, each journal is empty.
 */
export async function openJournals(session: Context & Pick<Session, 'emit'>): Promise<(clusterId: string) => Journal> {
  const hosts = await readAndWarn(session)
  const segments = hosts.flatMap((host) => host.segments)
  for (const [host, behindMs = 0] of new Map(segments.map((each) => [each.node, each.behindMs])))
    if (behindMs > 2000)
      session.emit({
        type: 'warning',
        host,
        code: 'clocks-differ',
        message: `its clock is ${secondsText(behindMs)} behind the controller's, so the times in its journal count as that much later`,
      })
  const notAsked = notAskedOf(session.cluster, session.connections.keys(), hosts)
  const byCluster = Map.groupBy(segments, ({ clusterId }) => clusterId)
  return (clusterId) => new Journal(byCluster.get(clusterId) ?? [], storeOf(session), notAsked)
}

/** Lists the segments of all hosts, and warns about hosts whose journal cannot be listed. */
export async function readSegments(session: Context & Pick<Session, 'emit'>): Promise<Segment[]> {
  return (await readAndWarn(session)).flatMap(({ segments }) => segments)
}

/** The hosts that were not reached, or whose journal could not be listed. */
export function notAskedOf({ backup }: Cluster, names: Iterable<string>, hosts: readonly HostJournal[]): string[] {
  const isListed = (name: string): boolean =>
    hosts.some(({ host, notListed }) => host === name && notListed === undefined)
  return backup?.journalS === undefined ? [] : [...names].filter((name) => !isListed(name))
}

async function readAndWarn(session: Context & Pick<Session, 'emit'>): Promise<HostJournal[]> {
  const hosts = await readHostJournals(session)
  for (const { host, notListed } of hosts)
    if (notListed !== undefined) session.emit({ type: 'warning', host, message: notListedText(notListed) })
  return hosts
}

export function notListedText(cause: string): string {
  return `its journal could not be listed: ${cause}`
}

export async function readHostJournals(context: Context): Promise<HostJournal[]> {
  const { cluster, connections, signal } = context
  if (cluster.backup?.journalS === undefined) return []
  const { directory } = cluster.backup
  const options = { what: 'list the journal', signal, timeoutMs: 30_000 }
  const hosts = await Promise.all(
    connectedHosts(context).map(async (host) => {
      const others = cluster.nodes.flatMap(({ name }) => (name === host ? [] : name))
      const script = { text: listScript, args: [directory, journalUnit(cluster), host, others.join(' ')] }
      const askedMs = Date.now()
      const { code, stdout, stderr } = await readUnlessHanging(
        hostOf(connections, host),
        directory,
        script,
        options,
      ).catch(asResult(signal))
      return {
        ...parseListing(host, stdout, askedMs),
        ...(code !== 0 && { notListed: cleanLine(stderr.trim().split('\n').at(-1) ?? '') }),
      }
    }),
  )
  // The rest of a name changes with each run, so two hosts may have listed the open segment under different names.
  const kept = listedOnce(
    new Map(hosts.map(({ host, segments }) => [host, segments])),
    ({ file, clusterId, after }) => {
      const writer = segmentOf(file, 0)?.node ?? ''
      return { key: `${clusterId} ${after} ${writer}`, writer }
    },
  )
  return hosts.map((each) => ({ ...each, segments: kept.get(each.host) ?? [] }))
}

export function journalUnit({ service }: Pick<Cluster, 'service'>): string {
  return `${service.name}-backup-journal.service`
}

export function connectedHosts({ connections }: Pick<Session, 'connections'>): string[] {
  return [...connections].flatMap(([name, { kind }]) => (kind === 'connected' ? [name] : []))
}

/** Turns a lost connection into a failed result for that host. The command continues with the other hosts' journals. */
export function asResult(signal: AbortSignal): (error: unknown) => { code: number; stdout: string; stderr: string } {
  return (error) => {
    if (signal.aborted || !(error instanceof DeployError)) throw error
    return { code: -1, stdout: '', stderr: error.message }
  }
}

/**
 * Parses the output of list.sh, which was started at `askedMs`. Corrects the times if the host's clock is behind.
 * Otherwise a revision would seem older than it is, and a restore to a time before a mistake could include that
 * mistake.
 */
export function parseListing(host: string, output: string, askedMs = 0): HostJournal {
  const behindMs = Math.max(0, askedMs - Number(/^clock (\d{13})$/m.exec(output)?.[1] ?? askedMs))
  const lines = (pattern: string): string[][] =>
    [...output.matchAll(new RegExp(`^${pattern}$`, 'gm'))].map((match) => match.slice(1))
  const numbersByClusterId = (kind: string) =>
    new Map(lines(`${kind} ([0-9a-f]{1,16}) (\\d{1,15})`).map(([id = '', number]) => [id, Number(number)]))
  const segments = lines('segment (\\d{1,12}) ([0-9a-f][\\w.-]{1,254})').flatMap(
    ([size, name = '']) => segmentOf(name, Number(size)) ?? [],
  )
  const failed = /^failed (.{0,500})/m.exec(output)?.[1]
  return {
    host,
    // Use the node's current name, because the file names may contain an earlier one.
    segments: segments.map((segment) => ({
      ...segment,
      node: host,
      fromMs: segment.fromMs + behindMs,
      toMs: segment.toMs + behindMs,
      behindMs,
    })),
    backups: numbersByClusterId('backup'),
    copiedS: numbersByClusterId('copied'),
    failed: failed && cleanLine(failed),
  }
}

/** Reads segments from their hosts, with send.sh. */
function storeOf({ cluster, connections, signal }: Context): SegmentStore {
  const send = (
    what: 'bytes' | 'marks' | 'leases',
    first: Segment,
    all: readonly Segment[],
    stdoutTo?: (chunk: Uint8Array) => void,
  ) => {
    // The newest segment is renamed whenever the host adds to it, so also pass the start of its name, which stays the
    // same.
    const names = all.flatMap(({ clusterId, after, file }) => [`${clusterId}-${after}-`, file])
    const args = [`${cluster.backup?.directory}/${first.clusterId}/journal`, what, ...names]
    const options = {
      what: 'read the journal',
      signal,
      timeoutMs: 60_000 + 1000 * all.length,
      ...(stdoutTo && { stdoutTo }),
    }
    return runScript(hostOf(connections, first.node), { text: sendScript, args }, options).catch(asResult(signal))
  }
  return {
    async bytes(segment) {
      const chunks: Buffer[] = []
      let sizeBytes = 0
      const { code, stderr } = await send('bytes', segment, [segment], (chunk) => {
        if ((sizeBytes += chunk.length) > mostSegmentBytes) throw new BrokenSegment('it is too large')
        chunks.push(Buffer.from(chunk))
      })
      if (code !== 0) throw new BrokenSegment(stderr.trim())
      const output = Buffer.concat(chunks)
      // The first line has the file's present name, and the content follows.
      const end = output.subarray(0, 256).indexOf('\n')
      const name = output.toString('utf8', 0, Math.max(0, end))
      if (segmentOf(name, 0)?.after !== segment.after) throw new BrokenSegment('its host has sent another file')
      return verified(name, output.subarray(end + 1))
    },
    async notes(kind, segments, parse) {
      const byHost = [...Map.groupBy(segments, ({ node }) => node).values()].map(async (hostSegments) => {
        const [first] = hostSegments
        return first ? (await send(kind, first, hostSegments)).stdout.split('\n').map((line) => parse(line, first)) : []
      })
      return (await Promise.all(byHost)).flat().filter((each) => each !== undefined)
    },
  }
}

const listScript = shellFile(import.meta.url, './list.sh')
const sendScript = shellFile(import.meta.url, './send.sh')
