import type { ObservedFile, ReachedHost, ObservedFormedMarker } from '../state.ts'
import { parseJson, values as is } from './values.ts'

const types = new Map<string, ObservedFile['type']>([
  ['directory', 'directory'],
  ['symbolic link', 'link'],
])

/** Files and directories by path, with text and SHA-256 if these were read. */
export function readFiles(stat: string[], sums: string[], text: string[]): Map<string, ObservedFile> {
  const files = new Map<string, ObservedFile>()
  for (const line of stat) {
    const [path, kind, mode, owner, group, size, modified] = line.split('|')
    if (path === undefined || kind === undefined || modified === undefined) continue
    const type = kind.startsWith('regular') ? 'file' : (types.get(kind) ?? 'other')
    const numbers = { mode: Number.parseInt(mode ?? '', 8), size: Number(size), modifiedS: Number(modified) }
    files.set(path, { type, owner: owner ?? '', group: group ?? '', ...numbers })
  }
  for (const line of sums) {
    const file = files.get(line.slice(66))
    if (file !== undefined) file.sha256 = line.slice(0, 64)
  }
  for (const line of text) {
    const end = line.indexOf(':')
    const file = files.get(line.slice(0, end))
    if (file !== undefined) file.text = `${file.text ?? ''}${line.slice(end + 1)}\n`
  }
  return files
}

export function readRestricted(lines: string[]): NonNullable<ReachedHost['restricted']> {
  return new Map(
    lines.map((line) => {
      const at = line.lastIndexOf(' ')
      return [line.slice(0, at), line.slice(at + 1) === 'ro' ? 'ro' : 'noexec']
    }),
  )
}

export function readSpace(lines: string[]): ReachedHost['space'] {
  return new Map(
    lines.map((line) => {
      const [path = '', free, fileSystem = '', inodes = ''] = line.split(' ')
      return [path, { freeKiB: Number(free), fileSystem, ...(/^\d+$/.test(inodes) && { freeInodes: Number(inodes) }) }]
    }),
  )
}

/** The entries of a directory. The script prints each with a leading dot. */
export function readEntries(lines: string[]): string[] {
  return lines.map((line) => line.slice(1))
}

/** Parses the record of the cluster that the host keeps outside the data directory. */
export function readFormed(text: string): ObservedFormedMarker {
  // An unreadable record still proves that a cluster was formed, so no bootstrap may replace it.
  return parseJson(formed, text) ?? { cluster: '', clusterId: '', token: '', formedAt: '' }
}

const formed = is.object({
  cluster: is.name.catch(''),
  clusterId: is.id.catch(''),
  token: is.word.catch(''),
  formedAt: is.time.catch(''),
})
