import { createReadStream } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { finished } from 'node:stream/promises'

import { DeployError } from '#base/errors.ts'
import { prepareSecretOutput } from '#base/secret-files.ts'

/** Lets `save` write a temporary file first, so that the reader of stdout gets a verified snapshot or nothing. */
export async function toStdout<T>(save: (file: string) => Promise<T>): Promise<T> {
  prepareSecretOutput()
  const folder = await mkdtemp(join(tmpdir(), 'etcd-deploy-'))
  const file = join(folder, 'snapshot.db')
  try {
    const saved = await save(file)
    await copyToStdout(file)
    return saved
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

async function copyToStdout(file: string): Promise<void> {
  const source = createReadStream(file)
  const { promise: failed, reject } = Promise.withResolvers<never>()
  process.stdout.once('error', reject)
  try {
    source.pipe(process.stdout, { end: false })
    await Promise.race([finished(source), failed])
    // The last part may still be on its way to a slow reader.
    const written = new Promise<void>((resolve) => void process.stdout.write('', () => resolve()))
    await Promise.race([written, failed])
  } catch (cause) {
    source.destroy()
    throw new DeployError({
      message: 'the snapshot could not be written to stdout',
      answered: cause instanceof Error ? cause.message : String(cause),
      next: 'check the program that reads it',
      cause,
    })
  } finally {
    process.stdout.off('error', reject)
  }
}
