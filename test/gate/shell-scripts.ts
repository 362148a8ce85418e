import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** Returns the scripts that no other script sources. With `changed`, returns only those that contain one of these files. */
export function shellScripts(changed?: readonly string[]): string[] {
  const listed = globSync('{bench,bin,docs,packaging,src,test}/**/*.sh').toSorted()
  const scripts = new Map(listed.map((path) => [path, sourcedBy(path)]))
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
