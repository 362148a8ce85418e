import { existsSync, mkdirSync, statSync } from 'node:fs'
import { dirname } from 'node:path'

/**
 * Creates a directory and its missing parents, and returns the first one that it created. Node's own `recursive` never returns if the
 * parent exists and still answers "no such file", as /proc and the directories of an automounter do.
 */
export function makeDirectory(path: string, mode: number): string | undefined {
  try {
    mkdirSync(path, mode)
    return path
  } catch (error) {
    if (isDirectory(path)) return undefined
    const parent = dirname(path)
    const isParentMissing = (error as NodeJS.ErrnoException).code === 'ENOENT' && !existsSync(parent)
    if (!isParentMissing || parent === path) throw error
  }
  const first = makeDirectory(dirname(path), mode)
  return makeDirectory(path, mode) === undefined ? first : (first ?? path)
}

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true
}
