import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { task } from '#engine/task.ts'
import { parseHashKv } from '#etcd/etcdctl-output.ts'
import type { Node } from '#inventory/model.ts'
import { memberAccess } from '../etcdctl-shell.ts'
import { observeHosts, type ObserveContext } from '../hosts.ts'
import { isLeader, voters } from '../members.ts'
import { apartText } from '../partitions.ts'
import { reached, type ObservedState } from '../state.ts'
import { compareHashes, type Hashes, type MemberHash } from './compare-hashes.ts'

/** Asks each voter for the hash of its data at one revision. Retries once if a compaction may have interfered. */
export async function readHashes(context: ObserveContext, observed: ObservedState): Promise<Hashes> {
  const first = await readOnce(context, observed)
  const compared = compareHashes(first).members.filter(({ hash }) => hash !== null)
  return compared.length === votersLeaderLast(context, observed).length
    ? first
    : readOnce(context, await observeHosts(context))
}

async function readOnce(context: ObserveContext, observed: ObservedState): Promise<Hashes> {
  const asked = votersLeaderLast(context, observed)
  const revisions = asked.map((each) => each.revision).toSorted((a, b) => Number(a - b))
  // Use the median, because a damaged member may have a revision that the others have compacted or not yet reached.
  const revision = revisions[Math.floor((revisions.length - 1) / 2)] ?? 0n
  const answers = new Map<string, MemberHash>()
  // One at a time, because a member applies no writes while it hashes (etcd-io/etcd#8910).
  for (const each of asked)
    answers.set(each.node.name, await fetchHash(context, each, revision, revisions.at(-1) ?? 0n))
  const whyNotAsked = (name: string): string =>
    reached(observed, name)?.apart === undefined ? 'it does not answer, or has no leader' : apartText
  const members = voters(context.cluster, observed)
    .map(({ name }) => answers.get(name) ?? { name, why: whyNotAsked(name) })
    .toSorted((a, b) => a.name.localeCompare(b.name))
  return { revision, members }
}

interface VoterToHash {
  node: Node
  revision: bigint
  sizeBytes: number
  inUseBytes: number
}

/** The voters that take part in the cluster, the leader last. */
function votersLeaderLast({ cluster }: ObserveContext, observed: ObservedState): VoterToHash[] {
  return cluster.nodes
    .flatMap((node) => {
      const hostState = reached(observed, node.name)
      const status = hostState?.etcd?.status
      if (hostState === undefined || status?.leader === undefined || status.isLearner) return []
      const { revision, dbSizeBytes: sizeBytes, dbSizeInUseBytes: inUseBytes = sizeBytes } = status
      return [{ node, revision, sizeBytes, inUseBytes, turn: Number(isLeader(hostState)) }]
    })
    .toSorted((a, b) => a.turn - b.turn)
}

async function fetchHash(
  { cluster, connections, emit, signal }: ObserveContext,
  { node, sizeBytes, inUseBytes }: VoterToHash,
  revision: bigint,
  highest: bigint,
): Promise<MemberHash> {
  const { name } = node
  const what = `compute the hash of the data of ${name}`
  const waitS = 60 + Math.floor(timeForSize(sizeBytes) / 1000)
  // The script asks at most twice.
  const timeoutMs = (2 * waitS + 20) * 1000
  const script = {
    text: hashKv,
    args: [...memberAccess(cluster, node), ...[revision, waitS, inUseBytes].map(String)],
  }
  try {
    const { stdout } = await task(emit, { id: `hash ${name}`, what }, (onProgress) =>
      runScript(hostOf(connections, name), script, { what, signal, timeoutMs, onProgress }),
    )
    const lines = stdout.trim().split('\n')
    const [result] = lines.flatMap((line) => parseHashKv(line) ?? [])
    if (result === undefined) return { name, why: `etcdctl endpoint hashkv failed: ${lines.at(-1)}` }
    // The script prints `caught up` after a linearizable read, so this member should have every earlier revision.
    const isBehind = lines.includes('caught up') && result.revision < highest
    return { name, hash: result.hash, compactRevision: result.compactRevision, isBehind }
  } catch (error) {
    if (signal.aborted || !(error instanceof DeployError)) throw error
    return { name, why: error.message }
  }
}

const hashKv = shellFile(import.meta.url, './hashkv.sh')
