import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { isUnknownRelease } from '#etcd/releases/versions.ts'

const src = join(import.meta.dirname, '../../../src')

/**
 * Other code may compare with the start of an older minor version, as in `atLeast(version, '3.5')`: no later release
 * changes that. A patch release, or the newest minor version, is the kind of fact that a new release makes stale.
 */
function belongsToReleases(minor: number, patch: number): boolean {
  return patch > 0 || isUnknownRelease(`3.${minor + 1}`)
}

test('only src/etcd/releases names a patch release, or the newest minor version of etcd', () => {
  const paths = globSync('**/*.ts', { cwd: src }).filter((path) => !path.startsWith(join('etcd', 'releases')))
  const mentions = paths.flatMap((path) => {
    const code = readFileSync(join(src, path), 'utf8').replaceAll(/^\s*(\/\/|\/?\*).*/gm, '')
    return [...code.matchAll(/['"`]3\.(\d+)(?:\.(\d+))?['"`]/g)]
      .filter(([, minor, patch = 0]) => belongsToReleases(Number(minor), Number(patch)))
      .map(([version]) => `${path}: ${version}`)
  })
  expect(mentions).toEqual([])
})
