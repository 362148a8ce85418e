import { randomBytes } from 'node:crypto'
import { open, rename, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { makeDirectory } from '../base/make-directory.ts'
import { DeployError } from '../base/errors.ts'
import { Secret } from '../base/secret.ts'

export interface FileToWrite {
  path: string
  content: string | Uint8Array | Secret | Secret<Uint8Array>
  mode: number
}

/** Writes all files under temporary names and then renames them, so that a certificate and its key match even if a write fails. */
export async function writeFiles(files: readonly FileToWrite[]): Promise<void> {
  const suffix = `.new-${randomBytes(6).toString('hex')}`
  const temporary = ({ path }: FileToWrite): string => join(dirname(path), `.${basename(path)}${suffix}`)
  try {
    for (const folder of new Set(files.map(({ path }) => dirname(path)))) {
      makeDirectory(folder, 0o700)
    }
    for (const file of files) await write(temporary(file), file)
    for (const file of files) await rename(temporary(file), file.path)
  } catch (cause) {
    await Promise.allSettled(files.map((file) => rm(temporary(file), { force: true })))
    throw new DeployError({
      message: `cannot write ${files.map(({ path }) => path).join(', ')}`,
      answered: cause instanceof Error ? cause.message : String(cause),
      cause,
    })
  }
}

async function write(path: string, { content, mode }: FileToWrite): Promise<void> {
  const file = await open(path, 'wx', mode)
  try {
    await file.writeFile(content instanceof Secret ? content.reveal() : content)
    await file.sync()
  } finally {
    await file.close()
  }
}
