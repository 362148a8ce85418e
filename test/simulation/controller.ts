import { lstatSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'

import type { ControllerFile, World } from './model/world.ts'

type Files = World['controller']

/** What the current directory has, unless a command is running. */
let onDisk: Files = new Map()

const isDirectory = ({ mode }: ControllerFile): boolean => (mode & 0o040000) !== 0

/** Reads the current directory. Unchanged files keep their objects, which saves memory. */
export function readController(): Files {
  const files = new Map<string, ControllerFile>()
  for (const path of readdirSync('.', { recursive: true, encoding: 'utf8' }).toSorted()) {
    const stats = lstatSync(path)
    const file = { mode: stats.mode, text: stats.isDirectory() ? '' : readFileSync(path, 'latin1') }
    const before = onDisk.get(path)
    files.set(path, before?.text === file.text && before.mode === file.mode ? before : file)
  }
  return (onDisk = files)
}

/** Runs `work` while the current path has these files. The present ones are only moved, as a run may have some open. */
export async function withController(files: Files, work: () => Promise<void>): Promise<void> {
  const [path, present] = [process.cwd(), onDisk]
  renameSync(path, `${path}.aside`)
  mkdirSync(path)
  process.chdir(path)
  onDisk = new Map()
  writeController(files)
  try {
    await work()
  } finally {
    rmSync(path, { recursive: true })
    renameSync(`${path}.aside`, path)
    process.chdir(path)
    onDisk = present
  }
}

/** Gives the current directory these files, and no others. */
export function writeController(files: Files): void {
  for (const [path, file] of onDisk)
    if (isDirectory(file) ? !files.has(path) : files.get(path) !== file) rmSync(path, { recursive: true, force: true })
  for (const [path, file] of files) {
    if (isDirectory(file)) mkdirSync(path, { recursive: true, mode: file.mode })
    else if (onDisk.get(path) !== file) writeFileSync(path, file.text, { encoding: 'latin1', mode: file.mode })
  }
  onDisk = files
}
