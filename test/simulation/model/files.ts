import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { dirname } from 'node:path/posix'

import type { FilePut } from '#host/host.ts'
import type { HostFile, Machine } from './world.ts'

type Rights = Pick<HostFile, 'mode' | 'owner' | 'group'>

const ofRoot = { owner: 'root', group: 'root' }

export function textOf({ files }: Machine, path = ''): string {
  return files.get(path)?.text ?? ''
}

export function writeFile(machine: Machine, path: string, text: string, rights: Partial<Rights> = {}): void {
  makeParents(machine, path)
  const { mode = 0o644, owner = 'root', group = 'root' } = rights
  machine.files.set(path, {
    type: 'regular file',
    text,
    sha256: hash('sha256', Buffer.from(text, 'latin1')),
    mode,
    owner,
    group,
  })
}

export function installFiles(machine: Machine, files: readonly FilePut[]): void {
  for (const { path, content, ...rights } of files)
    writeFile(
      machine,
      path,
      content.kind === 'file' ? content.path : Buffer.from(content.bytes).toString('latin1'),
      rights,
    )
}

/** Reads a file that comes with a script. That must not be a binary, which exists only as a path. */
export function readFileContent({ content }: FilePut): Buffer {
  return content.kind === 'file' ? readFileSync(content.path) : Buffer.from(content.bytes)
}

export function makeDirectory(machine: Machine, path: string, rights: Rights = { mode: 0o755, ...ofRoot }): void {
  makeParents(machine, path)
  machine.files.set(path, { type: 'directory', text: '', sha256: '', ...rights })
}

/** Like `rm -rf`. */
export function remove({ files }: Machine, ...paths: string[]): void {
  for (const path of files.keys()) if (paths.some((each) => each !== '' && isWithin(path, each))) files.delete(path)
}

export function move({ files }: Machine, from: string, to: string): void {
  for (const [path, file] of [...files].filter(([each]) => isWithin(each, from))) {
    files.delete(path)
    files.set(to + path.slice(from.length), file)
  }
}

export function entriesOf({ files }: Machine, directory: string): string[] {
  const prefix = `${directory}/`
  const below = [...files.keys()].flatMap((path) => (path.startsWith(prefix) ? path.slice(prefix.length) : []))
  return directory === '' ? [] : below.filter((name) => !name.includes('/'))
}

/** The content of a binary in the model. */
export function binaryText(release: string, name: string): string {
  return `/releases/${release}/${name}`
}

export function releaseOf(machine: Machine, path: string): string | undefined {
  return /^\/releases\/([^/]+)\//.exec(textOf(machine, path))?.[1]
}

function makeParents(machine: Machine, path: string): void {
  const parent = dirname(path)
  if (parent !== '/' && !machine.files.has(parent)) makeDirectory(machine, parent)
}

function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(`${directory}/`)
}
