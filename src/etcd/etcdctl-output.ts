import * as z from 'zod'

import { plainWord } from '#base/plain-word.ts'
import { reportedVersion } from './releases/reported-version.ts'
import { isPlainUrl } from './reported-url.ts'

/**
 * These functions parse the output of etcdctl from 3.3 on. They return undefined for invalid output, and never throw.
 * The names, URLs and versions that they return are safe to use in a suggested command.
 */

export interface MemberList {
  clusterId: string
  members: MemberEntry[]
}

/** IDs are hexadecimal, like in etcdctl. */
export interface MemberEntry {
  id: string
  /** Empty until the member has started. */
  name: string
  peerUrls: string[]
  clientUrls: string[]
  isLearner: boolean
}

export interface EndpointStatus {
  endpoint: string
  clusterId: string
  memberId: string
  version: string
  /** Undefined while the member has no leader. */
  leader: string | undefined
  isLearner: boolean
  revision: bigint
  raftTerm: bigint
  raftIndex: bigint
  /** Undefined in 3.3, which reports it as the metric etcd_server_proposals_applied_total. */
  raftAppliedIndex: bigint | undefined
  dbSizeBytes: number
  /** Not in 3.3. */
  dbSizeInUseBytes: number | undefined
  /** From 3.6 on. */
  quotaBytes: number | undefined
  /** From 3.6 on. */
  storageVersion: string | undefined
  /** The version of an enabled downgrade, such as `3.5.0`. From 3.6 on. */
  downgradeTo?: string | undefined
  /** Alarms and a missing leader, from 3.4 on. */
  errors: string[]
}

export interface EndpointHash {
  endpoint: string
  memberId: string
  /** Revision of the data. Hashes are only comparable for the same revision and the same compaction. */
  revision: bigint
  compactRevision: bigint
  hash: bigint
}

export interface Alarm {
  /** `0`: an alarm of the whole cluster, which etcd raises if its members' data differs and no majority agrees. */
  memberId: string
  kind: 'NOSPACE' | 'CORRUPT' | 'unknown'
}

/** `member list -w json`. */
export function parseMemberList(text: string): MemberList | undefined {
  return parseWith(memberList, text)
}

/** Parses a member as etcd's database has it. */
export function parseStoredMember(text: string): MemberEntry | undefined {
  return parseWith(storedMember, text)
}

/** `endpoint status -w json`, with an entry for each endpoint that answered. */
export function parseEndpointStatuses(text: string): EndpointStatus[] | undefined {
  return parseWith(statuses, text)
}

/** `endpoint status -w json` for one endpoint. */
export function parseEndpointStatus(text: string): EndpointStatus | undefined {
  return parseEndpointStatuses(text)?.[0]
}

/** `endpoint hashkv -w json`. */
export function parseHashKv(text: string): EndpointHash[] | undefined {
  return parseWith(hashes, text)
}

/** `alarm list -w json`. */
export function parseAlarms(text: string): Alarm[] | undefined {
  return parseWith(alarms, text)
}

/**
 * `endpoint health`, as text or with `-w json`: whether every listed endpoint is healthy. With an alarm, an endpoint is
 * unhealthy in 3.5 and later, but healthy in 3.3 and 3.4.
 */
export function parseEndpointHealth(text: string): boolean {
  const lines = text.split('\n').map((line) => line.trim())
  const results = lines.flatMap((line) => {
    const listed = line.startsWith('[') ? parseWith(healths, line) : undefined
    if (listed !== undefined) return listed
    const plain = /^\S+ is (healthy|unhealthy): /.exec(line)
    return plain === null ? [] : [plain[1] === 'healthy']
  })
  return results.length > 0 && results.every(Boolean)
}

function parseWith<T>(schema: z.ZodType<T>, text: string): T | undefined {
  const parsed = schema.safeParse(exactJson(text))
  return parsed.success ? parsed.data : undefined
}

type Reviver = (key: string, value: unknown, context: { source?: string }) => unknown
const parseWithSource = JSON.parse as (text: string, reviver: Reviver) => unknown

/** Parses whole numbers as BigInt, as etcdctl prints uint64, and a double would round numbers above 2⁵³. */
function exactJson(text: string): unknown {
  try {
    return parseWithSource(text, (_key, value, { source }) =>
      typeof value === 'number' && source !== undefined && /^-?\d+$/.test(source) ? BigInt(source) : value,
    )
  } catch {
    return undefined
  }
}

// etcdctl omits values that are zero, false or empty.
const uint64 = z
  .bigint()
  .nonnegative()
  .max(2n ** 64n - 1n)
const uint64OrZero = uint64.default(0n)
const id = uint64.refine((value) => value !== 0n).transform((value) => value.toString(16))
const idOrZero = uint64OrZero.transform((value) => value.toString(16))
const size = uint64.max(BigInt(Number.MAX_SAFE_INTEGER)).transform(Number)
const texts = z.array(z.string()).default([])
/** Limits on what a host reports, far above those of any real cluster. */
const maxListLength = 100
const maxMembers = 1000
const urls = texts.transform((all) => all.filter(isPlainUrl).slice(0, maxListLength))
const version = z.string().refine((text) => reportedVersion(text) !== undefined)
// etcd prints an empty text for a version that is not set.
const optionalVersion = z.string().optional().transform(reportedVersion)
const flag = z.boolean().default(false)

const memberFacts = z.object({ name: z.string().default(''), peerURLs: urls, clientURLs: urls, isLearner: flag })

function entryOf(
  memberId: string,
  { name, peerURLs, clientURLs, isLearner }: z.infer<typeof memberFacts>,
): MemberEntry {
  return { id: memberId, name: plainWord(name), peerUrls: peerURLs, clientUrls: clientURLs, isLearner }
}

const storedMember = memberFacts.extend({ id }).transform((each) => entryOf(each.id, each))

const memberList = z
  .object({
    header: z.object({ cluster_id: id }),
    members: z.array(memberFacts.extend({ ID: id }).transform((each) => entryOf(each.ID, each))).max(maxMembers),
  })
  .transform(({ header, members }): MemberList => ({ clusterId: header.cluster_id, members }))

const statuses = z.array(
  z
    .object({
      Endpoint: z.string(),
      Status: z.object({
        header: z.object({ cluster_id: id, member_id: id, revision: uint64OrZero }),
        version,
        leader: id.optional(),
        isLearner: flag,
        raftTerm: uint64OrZero,
        raftIndex: uint64OrZero,
        raftAppliedIndex: uint64.optional(),
        dbSize: size.default(0),
        dbSizeInUse: size.optional(),
        dbSizeQuota: size.optional(),
        storageVersion: optionalVersion,
        downgradeInfo: z.object({ targetVersion: optionalVersion }).optional(),
        errors: texts,
      }),
    })
    .transform(({ Endpoint, Status: status }): EndpointStatus => ({
      endpoint: Endpoint,
      clusterId: status.header.cluster_id,
      memberId: status.header.member_id,
      version: status.version,
      leader: status.leader,
      isLearner: status.isLearner,
      revision: status.header.revision,
      raftTerm: status.raftTerm,
      raftIndex: status.raftIndex,
      raftAppliedIndex: status.raftAppliedIndex,
      dbSizeBytes: status.dbSize,
      dbSizeInUseBytes: status.dbSizeInUse,
      quotaBytes: status.dbSizeQuota,
      storageVersion: status.storageVersion,
      downgradeTo: status.downgradeInfo?.targetVersion,
      errors: status.errors.slice(0, maxListLength),
    })),
)

const hashes = z.array(
  z
    .object({
      Endpoint: z.string(),
      HashKV: z.object({
        header: z.object({ member_id: id, revision: uint64OrZero }),
        hash: uint64OrZero,
        compact_revision: z.bigint().default(0n),
      }),
    })
    .transform(({ Endpoint, HashKV: { header, hash, compact_revision } }): EndpointHash => ({
      endpoint: Endpoint,
      memberId: header.member_id,
      revision: header.revision,
      compactRevision: compact_revision,
      hash,
    })),
)

// Strict, as any other JSON object would mean "no alarm" otherwise.
const alarms = z
  .strictObject({
    header: z.unknown().optional(),
    alarms: z.array(z.object({ memberID: idOrZero, alarm: uint64OrZero })).default([]),
  })
  .transform(({ alarms: list }): Alarm[] =>
    list.map(({ memberID, alarm }) => ({ memberId: memberID, kind: alarmKinds.get(alarm) ?? 'unknown' })),
  )

const alarmKinds: ReadonlyMap<bigint, Alarm['kind']> = new Map([
  [1n, 'NOSPACE'],
  [2n, 'CORRUPT'],
])

const healths = z.array(z.object({ health: z.boolean() }).transform(({ health }) => health))
