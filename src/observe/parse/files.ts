import type { ObservedFile, ReachedHost, ObservedBootstrapMarker } from '../state.ts'
import { parseJson, hostValueSchemas as is } from './values.ts'

const types = new Map<string, ObservedFile['type']>([
  ['directory', 'directory'],
  ['symbolic link', 'link'],
])

/**
 * Combines three parts of the output of the script that reads a host: the lines of `stat`, of `sha256sum`, and of the
 * files' texts. Returns the files and directories by path, with text and SHA-256 if these were read.
 */
export function readFiles(stat: string[], sums: string[], text: string[]): Map<string, ObservedFile> {
  const files = new Map<string, ObservedFile>()
  for (const line of stat) {
    const [path, kind, mode, owner, group, size, modified] = line.split('|')
    if (path === undefined || kind === undefined || modified === undefined) continue
    const type = kind.startsWith('regular') ? 'file' : (types.get(kind) ?? 'other')
    const numbers = { mode: Number.parseInt(mode ?? '', 8), size: Number(size), modifiedS: Number(modified) }
    files.set(path, { type, owner: owner ?? '', group: group ?? '', ...numbers })
  }
  // sha256sum prints 64 hex digits, two spaces and the path.
  for (const line of sums) {
    const file = files.get(line.slice(66))
    if (file !== undefined) file.sha256 = line.slice(0, 64)
  }
  // Each line of a file's text follows its path and a colon.
  for (const line of text) {
    const end = line.indexOf(':')
    const file = files.get(line.slice(0, end))
    if (file !== undefined) file.text = `${file.text ?? ''}${line.slice(end + 1)}\n`
  }
  return files
}

/** Parses the mount points, one a line. `ro` or `noexec` follows if the file system allows no writing, or no programs. */
export function readMounts(lines: string[]): Required<Pick<ReachedHost, 'mounts' | 'restricted'>> {
  const mounts = lines.map((line) => line.split(' '))
  return {
    mounts: mounts.map(([path = '']) => path),
    restricted: new Map(mounts.flatMap(([path = '', how]) => (how === 'ro' || how === 'noexec' ? [[path, how]] : []))),
  }
}

/** Parses the lines `DIRECTORY FREE_KIB FILE_SYSTEM FREE_INODES`. The last is missing on file systems such as btrfs. */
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

/**
 * Parses the file that records which cluster was bootstrapped on the host. It is outside the data directory, so that it
 * prevents a second bootstrap even if the data is lost.
 */
export function parseBootstrapMarker(text: string): ObservedBootstrapMarker {
  // An unreadable record still proves that a cluster was bootstrapped, so no bootstrap may replace it.
  return parseJson(markerSchema, text) ?? { cluster: '', clusterId: '', token: '', formedAt: '' }
}

const markerSchema = is.object({
  cluster: is.name.catch(''),
  clusterId: is.id.catch(''),
  token: is.word.catch(''),
  formedAt: is.time.catch(''),
})
