import { createHash } from 'node:crypto'

import type { Change } from '../engine/playbook.ts'
import type { FilePut } from '../host/host.ts'
import type { NodeName } from '../inventory/model.ts'
import { unifiedDiff } from './unified-diff.ts'
import { reached, withHost, type ObservedFile, type ReachedHost, type ObservedState } from '../observe/state.ts'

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
function difference(seen: ObservedFile | undefined, want: DesiredFile): string | undefined {
  if (seen === undefined) return 'missing'
  if (seen.sha256 !== want.content.sha256) return 'differs'
  if (seen.mode !== want.mode) return `mode ${octal(seen.mode)} instead of ${octal(want.mode)}`
  if (seen.owner !== want.owner || seen.group !== want.group)
    return `owner ${seen.owner}:${seen.group} instead of ${want.owner}:${want.group}`
  return undefined
}

export function differing(host: ReachedHost, wants: readonly DesiredFile[]): DesiredFile[] {
  return wants.filter((want) => difference(host.files.get(want.path), want) !== undefined)
}

/** Returns a change that installs several files at once: either all or none. */
export function putFiles(
  seen: ObservedState,
  host: NodeName,
  what: string,
  wants: readonly DesiredFile[],
): Change<ObservedState> {
  const on = reached(seen, host)
  const reasons = wants.flatMap((want) => {
    const reason = difference(on?.files.get(want.path), want)
    return reason === undefined ? [] : [`${want.path} ${reason}`]
  })
  const diff = diffOf(on, wants)
  return {
    host,
    what,
    why: reasons.join(', '),
    ...(diff === '' ? {} : { diff }),
    script: { text: 'install_files', files: wants },
    timeoutMs: 120_000,
    predict: (before) => withHost(before, host, (now) => ({ files: withInstalled(now, wants) })),
  }
}

/** Predicts the files of a host after the installation of these. */
export function withInstalled(host: ReachedHost, wants: readonly DesiredFile[]): ReachedHost['files'] {
  return new Map([...host.files, ...wants.map((want) => [want.path, onceInstalled(want)] as const)])
}

/** Predicts the observed state of a file after its installation. */
export function onceInstalled(want: DesiredFile): ObservedFile {
  const { content, mode, owner, group } = want
  const size = content.kind === 'bytes' ? content.bytes.length : content.size
  const text = want.shows === 'text' && content.kind === 'bytes' ? { text: Buffer.from(content.bytes).toString() } : {}
  return { type: 'file', mode, owner, group, size, modifiedS: 0, sha256: content.sha256, ...text }
}

export function diffOf(host: ReachedHost | undefined, wants: readonly DesiredFile[]): string {
  return wants.map((want) => fileDiff(host?.files.get(want.path), want)).join('')
}

function fileDiff(seen: ObservedFile | undefined, want: DesiredFile): string {
  const { content, shows } = want
  if (content.kind === 'file' || shows === 'binary') return ''
  // The reason of the change already says that it differs. A diff of secrets or certificates would not help.
  if (shows === 'secret' || shows === 'certificate') return ''
  return unifiedDiff(want.path, seen?.text ?? '', Buffer.from(content.bytes).toString())
}

function octal(mode: number): string {
  return `0${mode.toString(8)}`
}
