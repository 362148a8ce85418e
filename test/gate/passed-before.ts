import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { cache } from '../lab/folders.ts'
import { commitNow } from './where-run.ts'

export interface PassedBefore {
  has(name: string): boolean
  add(name: string): void
}

/** Remembers what has passed with this commit, so that a run of hours can be resumed. Nothing counts for changed files. */
export async function passedBefore(): Promise<PassedBefore> {
  const commit = await commitNow()
  if (!/^[0-9a-f]+$/.test(commit)) return { has: () => false, add: () => {} }
  const folder = join(cache, 'passed')
  const file = join(folder, commit)
  mkdirSync(folder, { recursive: true })
  const names = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []
  return { has: (name) => names.includes(name), add: (name) => appendFileSync(file, `${name}\n`) }
}
