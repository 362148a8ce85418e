import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { mustRun } from '../lab/process.ts'

/** Returns the scripts that no other script sources. With `changed`, returns only those that contain one of these files. */
export async function shellScripts(changed?: readonly string[]): Promise<string[]> {
  const listed = await mustRun('git', ['ls-files', '--cached', '--others', '--exclude-standard', '*.sh'])
  const scripts = new Map(
    listed
      .split('\n')
      .filter((path) => existsSync(path))
      .map((path) => [path, sourcedBy(path)]),
  )
  const sourced = new Set([...scripts.values()].flat())
  const has = (path: string, part: string): boolean =>
    path === part || (scripts.get(path) ?? []).some((each) => has(each, part))
  return [...scripts.keys()].filter(
    (path) => !sourced.has(path) && (changed === undefined || changed.some((part) => has(path, part))),
  )
}

/** Returns the directories of the files that these scripts source, and that source further ones. */
export function foldersOfNested(scripts: readonly string[]): string[] {
  const nested = scripts.flatMap(sourcedBy).filter((path) => sourcedBy(path).length > 0)
  return nested.length === 0 ? [] : [...new Set([...nested.map(dirname), ...foldersOfNested(nested)])]
}

function sourcedBy(path: string): string[] {
  const lines = readFileSync(path, 'utf8').matchAll(/^ *\. (\.\S+\.sh)$/gm)
  return [...lines].map(([, sourced = '']) => join(dirname(path), sourced))
}
