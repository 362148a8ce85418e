import { constants, createReadStream } from 'node:fs'
import { access, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { buffer } from 'node:stream/consumers'

import { writeFiles } from '#base/durable-files.ts'
import { DeployError, exitCode, usageError } from '#base/errors.ts'
import { refuseTracked } from '#base/secret-files.ts'
import { decodeText } from '#base/text-file.ts'
import { recordingSchema, type Recording } from './recording.ts'

export const recordingContents = [
  'names of nodes, clients, programs and systemd units',
  'addresses of members and clients',
  'prefixes of keys, with at most two parts, or three for Kubernetes',
  'kinds, times and durations of logged events',
  "the fixed messages of etcd's warnings and errors",
  'versions and counters of etcd, and counters of the hosts',
  'times and names of commands of etcd-deploy, without arguments but --allow-downtime',
]

const maxMiB = 64

/** Runs before the sample, which may not be repeatable. Only an empty file or an earlier recording is replaced. */
export async function checkRecordingPath(path: string): Promise<void> {
  const refuse = (why: string): never => {
    throw usageError(`--out ${path}: ${why}`, 'name a new file in a directory that you may write to')
  }
  if (path === '' || path.endsWith('/')) refuse('this is no name of a file')
  await access(`${dirname(path)}/`, constants.W_OK).catch((error: Error) => refuse(error.message))
  refuseTracked(path)
  const existing = await stat(path).catch(() => undefined)
  if (existing?.isFile() === false) refuse('this is no regular file')
  if (existing?.size) await readRecording(path).catch(() => refuse('the file exists, and is no recording'))
}

export function saveRecording(path: string, { v, type, ...rest }: Recording): void {
  writeFiles([{ path, content: `${JSON.stringify({ v, type, contains: recordingContents, ...rest })}\n` }])
}

export async function readRecording(path: string): Promise<Recording> {
  const invalid = (why: string): DeployError =>
    new DeployError({
      code: 'recording-invalid',
      message: `${path} ${why}`,
      next: 'give --from an unchanged file that diagnose --out has saved',
      exitCode: exitCode.usage,
    })
  const bytes = await buffer(createReadStream(path, { end: maxMiB * 2 ** 20 })).catch((error: Error) => {
    throw invalid(`cannot be read: ${error.message}`)
  })
  if (bytes.length > maxMiB * 2 ** 20) throw invalid(`is larger than ${maxMiB} MiB`)
  const text = decodeText(bytes, path)
  if (!text.includes('"diagnose-recording"')) throw invalid('is no recording of diagnose --out')
  let json: unknown
  try {
    // In an issue, a recording stands between the fences of Markdown.
    json = JSON.parse(text.trim().replaceAll(/^```\w*|```$/g, ''))
  } catch (error) {
    throw invalid(`is cut off, or no valid JSON${/ at position \d+/.exec((error as Error).message)?.[0] ?? ''}`)
  }
  const { data, error } = recordingSchema.safeParse(json)
  if (data !== undefined) return data
  const [issue] = error.issues
  const isTooLong = issue?.code === 'too_big' && issue.origin === 'array'
  const what = isTooLong ? `more than the limit of ${issue.maximum} entries` : 'a missing or invalid value'
  throw invalid(`has ${what} at .${issue?.path.join('.')}`)
}
