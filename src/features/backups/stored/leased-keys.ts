import { randomBytes } from 'node:crypto'

import { z } from 'zod'

import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { task } from '#engine/task.ts'
import type { KeyValue } from '#etcd/kv/model.ts'
import type { Session } from '#session/session.ts'
import { runTest, type DatabaseOnHost } from './test-restore.ts'

type LeasedKey = Omit<KeyValue, 'modRevision'>

/**
 * Lists the keys of these leases with a throwaway etcd, so that the database stays on its host. Short leases expire as
 * soon as that etcd runs, so the script ends them all, and records which keys this deletes.
 */
export function leasedKeysOnHost(
  session: Session,
  { host, path, revision, work }: DatabaseOnHost,
  leases: readonly bigint[],
): Promise<LeasedKey[]> {
  const what = `list the locks in the data on ${host}`
  return task(session.emit, { id: 'leased-keys', what }, async (onProgress) => {
    // The values must bypass the output of sudo, which may be recorded. A script that receives files cannot do that, so
    // it writes the list to a file, which a second script fetches.
    const list = `/run/etcd-deploy-leased-${randomBytes(8).toString('hex')}`
    const settings = { revision: String(revision), work, list, leases: leases.map((id) => id.toString(16)).join(' ') }
    const result = await runTest(session, { host, path }, { what, onProgress }, { text: listing, settings })
    if (result.code !== 0) throw new DeployError(scriptFailure(host, what, result))
    const deleted = parseDeletions(await fetchAndDeleteFile(session, host, list))
    if (deleted === undefined) throw new DeployError({ host, message: 'the list of locks is invalid' })
    const wanted = new Set(leases)
    return deleted.filter(({ lease }) => wanted.has(lease))
  })
}

/** Parses the output of `etcdctl watch --prev-kv -w json`. */
export function parseDeletions(output: string): LeasedKey[] | undefined {
  // Quote the lease IDs, which exceed 2^53 and would lose digits in JSON.parse.
  const lines = output.replaceAll(/"lease":(-?\d+)/g, '"lease":"$1"').split('\n')
  try {
    return lines.flatMap((line) =>
      line === '' ? [] : watchResponseSchema.parse(JSON.parse(line)).Events.map((each) => each.prev_kv),
    )
  } catch {
    return undefined
  }
}

async function fetchAndDeleteFile({ connections, signal }: Session, host: string, path: string): Promise<string> {
  const chunks: Buffer[] = []
  let received = 0
  const stdoutTo = (chunk: Uint8Array): void => {
    if ((received += chunk.length) > maxBytes) throw new DeployError({ host, message: 'the locks are too large' })
    chunks.push(Buffer.from(chunk))
  }
  const what = 'fetch the list of locks'
  const script = { text: '{ rm -f -- "$1"; cat; } <"$1"', args: [path] }
  const result = await runScript(hostOf(connections, host), script, { what, signal, timeoutMs: 60_000, stdoutTo })
  if (result.code !== 0) throw new DeployError(scriptFailure(host, what, result))
  return Buffer.concat(chunks).toString()
}

const bytes = z.base64().transform((text) => Buffer.from(text, 'base64'))
const deletedKeySchema = z
  .object({
    key: bytes,
    value: bytes.prefault(''),
    lease: z.string().transform(BigInt),
    create_revision: z.int().positive(),
    version: z.int().positive(),
  })
  .transform(({ create_revision: createRevision, ...rest }) => ({ ...rest, createRevision }))
const watchResponseSchema = z.object({ Events: z.array(z.object({ prev_kv: deletedKeySchema })) })
const maxBytes = 256 * 2 ** 20
const listing = shellFile(import.meta.url, './list-leased.sh')
