import { Worker } from 'node:worker_threads'

import type { Secret } from '#base/secret.ts'
import { runAge, type AgeJob, type AgeResult } from './age.ts'

/**
 * What the shared state (the archive of `pki/` and the inventory on the hosts) is encrypted with, in the format of the
 * tool `age`. The passphrase is a trusted one: it has opened the previous state, or the user has chosen it.
 */
export interface StateKey {
  passphrase: Secret
  workFactor: number
}

/**
 * The result of a decryption. `locked`: the file has another passphrase. `damaged`: it is no age file with a
 * passphrase, or it was changed.
 */
export type Unsealed = { plain: Buffer; key: StateKey } | 'locked' | 'damaged'

/**
 * The scrypt work factor. This is age's default, at which each guess needs 256 MiB of memory. A file with a higher
 * factor is refused, as it could exhaust the controller's memory.
 */
const usualWorkFactor = 18

export function newKey(passphrase: Secret, workFactor = usualWorkFactor): StateKey {
  return { passphrase, workFactor }
}

export async function seal(plain: Buffer, { passphrase, workFactor }: StateKey): Promise<Buffer> {
  const sealed = await run({ does: 'encrypt', bytes: plain, passphrase: passphrase.reveal(), workFactor })
  if (typeof sealed === 'string') throw new Error('only a decryption can be rejected')
  return Buffer.from(sealed)
}

/** Returns the content only after all of it is authenticated. `passphrases` is called only for a well-formed header. */
export async function unseal(sealed: Buffer, passphrases: () => Promise<readonly Secret[]>): Promise<Unsealed> {
  // A malformed header counts as an infinite work factor, and so as damaged.
  const workFactor = Number(headerPattern.exec(sealed.toString('latin1', 0, 200))?.[1] ?? Infinity)
  if (workFactor > usualWorkFactor) return 'damaged'
  for (const passphrase of await passphrases()) {
    const plain = await run({ does: 'decrypt', bytes: sealed, passphrase: passphrase.reveal(), workFactor })
    if (plain === 'damaged') return plain
    if (plain !== 'locked') return { plain: Buffer.from(plain), key: { passphrase, workFactor } }
  }
  return 'locked'
}

/**
 * The header of an age file with a passphrase. We check it first, as the library accepts any length and higher work
 * factors.
 */
const headerPattern =
  /^age-encryption\.org\/v1\n-> scrypt [A-Za-z\d+/]{22} ([1-9]\d?)\n[A-Za-z\d+/]{43}\n--- [A-Za-z\d+/]{43}\n/

/** Below this work factor, deriving a key takes less time than starting a thread. */
const threadFromFactor = 14

/**
 * Runs the job in a worker thread. Deriving a key takes a second or more, and must not block the keep-alives of locks
 * and SSH.
 */
async function run(job: AgeJob): Promise<AgeResult> {
  if (job.workFactor < threadFromFactor) return runAge(job)
  const worker = new Worker(workerUrl, { workerData: job })
  try {
    return await new Promise((resolve, reject) => void worker.on('message', resolve).on('error', reject))
  } finally {
    await worker.terminate()
  }
}

/** In the bundle, this code is in a directory beside the worker. */
const workerUrl = new URL(import.meta.url.endsWith('.ts') ? './worker.ts' : '../age-worker.js', import.meta.url)
