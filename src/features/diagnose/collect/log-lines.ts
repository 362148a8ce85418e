import { durationMs } from '#base/duration.ts'
import { plainWord } from '#base/plain-word.ts'
import { addressIn } from '#observe/clients/address.ts'
import { rejectionIn } from '#observe/clients/rejections.ts'
import { sum } from '../numbers.ts'
import type { EventKind, LogEvent } from '../recording.ts'
import { consoleAsJson } from './console-format.ts'
import { prefixOf } from './prefix.ts'
import { fixedMessage, knownError, levelOf } from './warning-text.ts'

type Parsed = Omit<LogEvent, 'atMs' | 'count'>
/** Reads a field of the log line by its name. */
type Field = (name: string) => string | undefined

/**
 * Turns one line of etcd's log into the events that `diagnose` analyses. The line comes from the journal, a Pod's log
 * or etcd's own file. An event's `peer` is a member ID here, not yet a node's name. `isWarning` is the journal's
 * verdict on the line, as etcd 3.4 leaves the level out of the lines that it sends there.
 */
export function eventsInLine(line: string, isWarning = false): LogEvent[] {
  // The head is what journalctl or the container runtime puts before etcd's own text.
  const [head = '', stamp] = /^(\d{4}-\S+T\S+) (?:std(?:err|out) [FP]|\S+ \S+:) /.exec(line) ?? []
  const body = consoleAsJson(line.slice(head.length))
  const isJson = body.startsWith('{"level"')
  const fromJson: Field = (name) => (isJson ? jsonField(body, name) : undefined)
  // A stalled disk also delays the journal, so etcd's own time is the better one.
  const atMs = Date.parse(fromJson('ts') ?? '') || Date.parse(stamp ?? '')
  if (Number.isNaN(atMs)) return []
  const message = fromJson('msg') ?? body.replace(plainHead, '')
  const error = isJson ? (fromJson('error') ?? '') : message
  const level = levelOf(fromJson('level'), body) ?? (isWarning ? 'warn' : undefined)
  const [recognized, ...further] = rejection(line, message, error) ?? parse(message, error, fromJson, body)
  const first = recognized ?? { kind: level === undefined ? 'other' : 'warning' }
  // Do not list slow requests among the warnings: the report counts them separately, and their errors may quote a
  // client's data.
  const isListedAsWarning = level !== undefined && !['slow-request', 'slow-answer'].includes(first.kind)
  const warning = isListedAsWarning && { level, message: fixedMessage(message, isJson), error: knownError(error) }
  return [{ ...first, ...warning }, ...further].map((each) => ({ ...each, atMs, count: 1 }))
}

/** The time and level that etcd 3.4, raft and Go put before a plain-text message. */
const plainHead = /^(?:raft[\d/]+ [\d:]+ [A-Z]+: |[\d-]+ [\d:.]+ [A-Z] \| [\w/]+: |(?:[A-Z]+: )?[\d/]{10} [\d:]{8} )/

/**
 * The kind of event for each known message of etcd 3.4 and later. For the plain-text log of 3.4, the regex groups are
 * named like the fields of the JSON log. Every pattern is anchored at the start, because the rest of a message may
 * quote keys and names, with which a client could imitate another message.
 */
const messages: readonly (readonly [EventKind, RegExp])[] = [
  ['slow-request', /^apply request took too long/],
  [
    'slow-request',
    /^(?<prefix>read-only \w+ )?request "(?<request>(?:[^"\\]|\\.)*)" with result "(?<response>[^"]*)" took too long \((?<took>[^)]+)/,
  ],
  ['slow-answer', /^request stats/],
  ['revision', /^trace(?:$|\[\d+] (?<operation>\w+))/],
  ['timeout', /^timed out (?:waiting for read index|sending read state)/],
  ['slow-fsync', /^(?:slow fdatasync|sync duration of (?<took>[^,]+))/],
  ['late-heartbeat', /^(?:leader )?failed to send out heartbeat on time(?: \(exceeded .*? for (?<took>[^,)]+))?/],
  ['campaign', /^\w+ (?:is starting a new election|stepped down to follower since quorum)/],
  ['leader-lost', /^raft\.node: \w+ lost leader (?<peer>\w+) at term (?<term>\d+)/],
  ['leader', /^raft\.node: \w+ (?:elected leader|changed leader from \w+ to) (?<peer>\w+) at term (?<term>\d+)/],
  ['transfer', /^\w+ \[term \d+] (?:received MsgTimeoutNow|starts to transfer leadership)/],
  ['peer-lost', /^lost (?:the )?TCP streaming connection with (?:remote peer|peer (?<peer>\w+))/],
  ['peer-lost', /^peer (?:(?<peer>\w+) )?became inactive/],
  ['peer-lost', /^(?:prober detected unhealthy status|health check for peer (?<peer>\w+) could not)/],
  ['peer-lost', /^failed to reach the peer(?: URL|URL\S+ of member (?<peer>\w+))/],
  ['other-cluster', /^request (?:sent was ignored .*?)?cluster ID mismatch(?:: peer\[(?<peer>\w+))?/],
  ['peer-back', /^established (?:a )?TCP streaming connection with (?:remote peer|peer (?<peer>\w+))/],
  ['buffer-full', /^dropped internal [Rr]aft message (?:since sending|to (?<peer>\w+))/],
  ['backup', /^sending database snapshot to client/],
  ['snapshot-sent', /^(?:sending database snapshot$|start to send database snapshot \[index: \d+, to (?<peer>\w+))/],
  ['compaction', /^finished scheduled compaction(?: at \d+ \(took (?<took>[^)]+))?/],
  ['defrag-begin', /^starting (?:to )?defragment/],
  ['defrag-end', /^(?:finished defragment(?:$|ing the)|failed to defragment)/],
  ['wal-file', /^(?:created a new WAL segment|segmented wal file)/],
  [
    'clock-drift',
    /^(?:prober found high clock drift|the clock difference against peer (?<peer>\w+) .*?\[(?<took>\S+))/,
  ],
  ['login-failed', /^invalid authentication (?:was requested|request to user)/],
  ['no-space', /^(?:message exceeded backend quota|applying raft message exceeded backend quota)/],
  ['alarm', /^alarm (?:raised$|(?<alarm>[A-Z]+) raised)/],
  ['alarm-end', /^alarm (?:disarmed$|disarmed .*?alarm:(?<alarm>[A-Z]+))/],
  ['stop', /^(?:received (?:signal; |\w+ signal, )shutting down|Stopping )/],
  ['start', /^(?:starting an etcd server|etcd Version: )/],
  ['bootstrap', /^starting (?:local member$|member \w+ in cluster)/],
  ['ready', /^(?:ready to serve client requests|published local member)/],
  ['exit', /^\S+: [Mm]ain process exited, code=\w+, status=\d+\/(?<signal>\w+)/],
  ['respawn', /^respawned$/], // from log.sh
  ['oom-kill', /^\S+: Failed with result 'oom-kill'/],
  ['no-descriptors', /^http: Accept error: .*too many open files/],
  // These only repeat that a peer or the leader is missing.
  ['other', /^(?:failed to get version|cannot get the version|waiting for ReadIndex|ignored out-of-date read index)/],
  ['other', /^(?:closed TCP streaming|closed an existing TCP|failed to process Raft|dropped Raft message)/],
]

/** Parts of the rare messages above, for a search in a log that is too long to read. */
export const rareMessages = `fdatasync|sync duration|raft.node:|new election|stepped down|MsgTimeoutNow|TCP streaming|\
database snapshot|scheduled compaction|defragment|WAL segment|shutting down|an etcd server|etcd Version|\
ready to serve|published local|process exited|oom-kill|backend quota|no space left|lease_revoke|\
alarm raised|alarm disarmed|starting local|"level":"fatal"`

/** Parses a line about a rejected TLS connection. A caller that just closes the connection has only probed the port. */
function rejection(line: string, message: string, error: string): Parsed[] | undefined {
  if (!message.startsWith('rejected connection')) return undefined
  const isOfPeer = message.endsWith(' on peer endpoint')
  const { address, reason } = rejectionIn(isOfPeer ? line.replace(' on peer endpoint', '') : line) ?? {}
  if (reason !== undefined) return [{ kind: isOfPeer ? 'peer-rejected' : 'client-rejected', address, name: reason }]
  if (error.includes('does not match any of DNSNames')) return [{ kind: 'peer-rejected' }]
  return /EOF|reset by peer|closed network connection/.test(error) ? [{ kind: 'port-probe' }] : undefined
}

const peerFields = ['peer', 'remote-peer-id', 'peer-id', 'remote-member-id', 'remote-peer-server-name']

/** Returns no event for an unknown message. */
function parse(message: string, error: string, fromJson: Field, body: string): Parsed[] {
  const [kind, pattern] = messages.find(([, each]) => each.test(message)) ?? []
  // A slow request quotes the client's keys, which could imitate these errors.
  if (kind !== 'slow-request' && error.endsWith('no space left on device')) return [{ kind: 'disk-full' }]
  if (kind !== 'slow-request' && error.endsWith('too many open files')) return [{ kind: 'no-descriptors' }]
  // Since 3.6, only the writes that an alarm rejects are logged.
  if (message.startsWith('failed to apply request') && error.endsWith('etcdserver: no space'))
    return [{ kind: 'no-space' }]
  if (kind === undefined) return []
  if (kind === 'other') return [{ kind }]
  const groups = pattern?.exec(message)?.groups
  const field: Field = (name) => unescaped(groups?.[name]) ?? fromJson(name)
  if (kind === 'slow-request') return slowRequest(field)
  if (kind === 'slow-answer') return [slowAnswer(field)]
  // The kind `revision` stands for etcd's traces of requests. Those of reads show their work, the others a revision.
  if (kind === 'revision' && field('operation') === 'range') return [readWork(field, body)]
  if (kind === 'revision')
    return [{ kind, number: numberIn(field('detail'), /^\{read_only:\w+;.*? response_revision:(\d+)/) }]
  const peer = peerFields.map(field).find((id) => id !== undefined)
  const tookMs = parseMs(field('took') ?? field('exceeded-duration') ?? field('clock-drift'))
  // etcd counts the delay of its probe as drift, so believe only a drift far above the round trip (`rtt`).
  if (kind === 'clock-drift' && (tookMs ?? 0) < 1000 + 8 * (parseMs(field('rtt')) ?? 0)) return [{ kind: 'other' }]
  const event = { kind, peer, tookMs, number: numberIn(field('term')), name: field('signal') ?? field('alarm') }
  return kind === 'peer-lost' && /x509: |tls: .*certificate/.test(error)
    ? [event, { kind: 'peer-rejected', peer, error: knownError(error) }]
    : [event]
}

/** Parses the line about a request that etcd was slow to apply. */
function slowRequest(field: Field): Parsed[] {
  const [request = '', response = ''] = [field('request'), field('response')]
  // Remove the quoted keys and names, so that they cannot be taken for a part of the request's structure.
  const shape = request.replaceAll(/"(?:[^"\\]|\\.)*"?/g, '')
  const event: Parsed = {
    kind: 'slow-request',
    tookMs: parseMs(field('took')),
    operation: field('prefix')?.startsWith('read-only') === true ? 'read' : operationIn(shape),
    prefix: prefixIn(request),
    client: wordOf(/^header: ?[<{]ID: ?\d+ +username: ?"([^"]+)"/.exec(request)?.[1]),
    keys: numberIn(response, /range_response_count:(\d+)/),
    bytes: numberIn(shape, /value_size: ?(\d+)/) ?? numberIn(response, /size:(\d+)$/),
  }
  const hasFailed = /timed out|deadline exceeded|context canceled/.test(field('error') ?? response)
  // A request that fails after about a second or more also counts as a timeout.
  return hasFailed && (event.tookMs ?? 0) >= 900 ? [event, { kind: 'timeout' }] : [event]
}

/** Parses the line `request stats`, which has the whole time until the answer, and the client's address. */
function slowAnswer(field: Field): Parsed {
  const tookMs = parseMs(field('time spent'))
  // With the log level `debug`, etcd logs this message for every request. Otherwise it does so only from 300 ms on.
  if (field('level') === 'debug' && (tookMs ?? 0) < 300) return { kind: 'other' }
  return {
    kind: 'slow-answer',
    tookMs,
    operation: operationIn(field('response type') ?? ''),
    prefix: prefixIn(field('request content') ?? ''),
    address: addressIn(field('remote') ?? ''),
    keys: numberIn(field('response count')),
    bytes: Math.max(numberIn(field('request size')) ?? 0, numberIn(field('response size')) ?? 0),
  }
}

/**
 * Parses etcd's trace of a read, and adds up the steps in which the read has worked. In the other steps it has waited
 * for something else. Less than 50 ms of work is ignored.
 */
function readWork(field: Field, body: string): Parsed {
  const steps = body.split(',"steps":[')[1] ?? ''
  const workSteps = steps.matchAll(
    /'(?:range keys|count revisions|filter and sort|assemble the)[^(]*\(duration: ([^)]+)/g,
  )
  const tookMs = sum([...workSteps], ([, took]) => parseMs(took))
  if (tookMs < 50) return { kind: 'other' }
  const detail = field('detail') ?? ''
  const [, key = '', end = ''] = /^\{range_begin:(.*?); range_end:(.*?);/.exec(detail) ?? []
  const keys = numberIn(detail, /response_count:(\d+); response_revision:\d+; }$/)
  return { kind: 'read-work', tookMs, keys, prefix: end === '' ? undefined : prefixOf(key) }
}

const operations: readonly (readonly [LogEvent['operation'], RegExp])[] = [
  ['read', /\/Range$/],
  ['revoke', /lease_revoke|\/LeaseRevoke$/],
  ['login', /authenticate:|\/Authenticate$/],
  ['write', /put:|\/Put$|\/Txn$/],
  ['delete', /delete_range:|\/DeleteRange$/],
  ['maintenance', /compaction:|\/(?:Compact|Defragment|Hash|HashKV|MoveLeader)$/],
]

function operationIn(text: string): LogEvent['operation'] {
  return operations.find(([, pattern]) => pattern.test(text))?.[0] ?? 'other'
}

function prefixIn(request: string): string | undefined {
  const key = /\bkey: ?"([^"]*)/.exec(request)?.[1]
  return key === undefined ? undefined : prefixOf(key)
}

/**
 * Finds a field without parsing, because the host truncates long lines. No value can imitate a field, as its quotes are
 * escaped.
 */
function jsonField(line: string, name: string): string | undefined {
  const start = line.indexOf(`${name === 'level' ? '{' : ','}"${name}":`)
  if (start === -1) return undefined
  const [, text, number] = /^(?:"([^"\\]*(?:\\.[^"\\]*)*)|([\d.]+))/.exec(line.slice(start + name.length + 4)) ?? []
  return unescaped(text) ?? number
}

function unescaped(text: string | undefined): string | undefined {
  return text?.includes('\\') === true ? text.replaceAll(/\\(["\\])/g, '$1') : text
}

function parseMs(text: string | undefined): number | undefined {
  const ms = text === undefined ? undefined : durationMs(text.slice(0, 40))
  return ms === undefined ? undefined : Math.round(ms)
}

function numberIn(text: string | undefined, pattern = /^(\d+)$/): number | undefined {
  const digits = pattern.exec(text ?? '')?.[1]
  return digits === undefined ? undefined : Number(digits)
}

function wordOf(text: string | undefined): string | undefined {
  return text ? plainWord(text) : undefined
}
