import { createHash } from 'node:crypto'

import type { Change } from '#engine/playbook.ts'
import type { FilePut } from '#host/host.ts'
import type { NodeName } from '#inventory/model.ts'
import { forRunningMember, hasOwners } from '#observe/renumbered.ts'
import { reached, withHost, type ObservedFile, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { unifiedDiff } from './unified-diff.ts'

/** The desired state of a file on a host. `shows` decides how its difference is printed. */
export interface DesiredFile extends FilePut {
  shows: 'text' | 'certificate' | 'secret' | 'binary'
}

export function textFile(path: string, text: string, rights: Pick<FilePut, 'mode' | 'owner' | 'group'>): DesiredFile {
  return { path, ...rights, shows: 'text', content: bytesContent(Buffer.from(text)) }
}

export function bytesContent(bytes: Uint8Array): Extract<FilePut['content'], { kind: 'bytes' }> {
  return { kind: 'bytes', bytes, sha256: createHash('sha256').update(bytes).digest('hex') }
}

/** Returns how the file on the host differs from the desired one, or undefined. */
function difference(host: ReachedHost | undefined, desired: DesiredFile): string | undefined {
  const observed = host?.files.get(desired.path)
  if (observed === undefined) return 'missing'
  if (observed.sha256 !== desired.content.sha256) return 'differs'
  if (observed.mode !== desired.mode) return `mode ${octal(observed.mode)} instead of ${octal(desired.mode)}`
  if (!hasOwners(observed, desired, host))
    return `owner ${observed.owner}:${observed.group} instead of ${desired.owner}:${desired.group}`
  return undefined
}

/** Returns the files that the host lacks, or has with another content, mode or owner. */
export function differing(host: ReachedHost, desiredFiles: readonly DesiredFile[]): DesiredFile[] {
  return desiredFiles.filter((desired) => difference(host, desired) !== undefined)
}

/** Returns a change that installs several files at once: either all or none. */
export function putFiles(
  observed: ObservedState,
  host: NodeName,
  what: string,
  desiredFiles: readonly DesiredFile[],
): Change<ObservedState> {
  const hostState = reached(observed, host)
  const reasons = desiredFiles.flatMap((desired) => {
    const reason = difference(hostState, desired)
    return reason === undefined ? [] : [`${desired.path} ${reason}`]
  })
  const diff = filesDiff(hostState, desiredFiles)
  return {
    host,
    what,
    why: reasons.join(', '),
    ...(diff === '' ? {} : { diff }),
    script: { text: 'install_files', files: desiredFiles.map((desired) => forRunningMember(desired, hostState)) },
    timeoutMs: 120_000,
    predict: (before) => withHost(before, host, (current) => ({ files: withInstalled(current, desiredFiles) })),
  }
}

/** Predicts the files of a host after `desiredFiles` are installed. */
export function withInstalled(host: ReachedHost, desiredFiles: readonly DesiredFile[]): ReachedHost['files'] {
  return new Map([...host.files, ...desiredFiles.map((desired) => [desired.path, onceInstalled(desired)] as const)])
}

/** Predicts the observed state of a file after its installation. */
export function onceInstalled(desired: DesiredFile): ObservedFile {
  const { content, mode, owner, group } = desired
  const size = content.kind === 'bytes' ? content.bytes.length : content.size
  const text =
    desired.shows === 'text' && content.kind === 'bytes' ? { text: Buffer.from(content.bytes).toString() } : {}
  return { type: 'file', mode, owner, group, size, modifiedS: 0, sha256: content.sha256, ...text }
}

export function filesDiff(host: ReachedHost | undefined, desiredFiles: readonly DesiredFile[]): string {
  return desiredFiles.map((desired) => fileDiff(host?.files.get(desired.path), desired)).join('')
}

function fileDiff(observed: ObservedFile | undefined, desired: DesiredFile): string {
  const { content, shows } = desired
  if (content.kind === 'file' || shows === 'binary') return ''
  // The reason of the change already says that it differs. A diff of secrets or certificates would not help.
  if (shows === 'secret' || shows === 'certificate') return ''
  return unifiedDiff(desired.path, observed?.text ?? '', Buffer.from(content.bytes).toString())
}

function octal(mode: number): string {
  return `0${mode.toString(8)}`
}
