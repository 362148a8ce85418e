import { createRequire } from 'node:module'

/** Returns the version of this package. */
export function ownVersion(): string {
  const require = createRequire(import.meta.url)
  for (const path of ['../../package.json', '../../../package.json']) {
    try {
      return (require(path) as { version: string }).version
    } catch {
      // package.json is two directories above this file and the bundle, and three above its chunks.
    }
  }
  return 'unknown'
}
