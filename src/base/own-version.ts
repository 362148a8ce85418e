import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Returns the version of this package. */
export function ownVersion(): string {
  const directory = ownDirectory()
  if (directory === undefined) return 'unknown'
  return (JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as { version: string }).version
}

/** Returns the directory of this package. It is two above this file and the bundle, and three above its chunks. */
export function ownDirectory(): string | undefined {
  const above = ['../..', '../../..'].map((path) => join(import.meta.dirname, path))
  return above.find((directory) => existsSync(join(directory, 'package.json')))
}
