import { existsSync } from 'node:fs'

import { usageError, DeployError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { readText } from '#base/text-file.ts'
import { secretText } from '#inventory/explain/entry.ts'
import type { Cluster, RevealSecret, SecretSource } from '#inventory/model.ts'
import type { AskPerson } from '#ui/ask.ts'

/** Reads each secret only once, so that seven hosts with the same password ask one question. */
export function secretReader(ask: Pick<AskPerson, 'secret'>): RevealSecret {
  const known = new Map<string, Promise<Secret>>()
  const reveal: RevealSecret = (source) =>
    known.getOrInsertComputed(JSON.stringify(source), () =>
      read(ask, source).catch((error: unknown) => {
        if (error instanceof DeployError && source.from !== 'prompt')
          error.next.push(...otherMissingSecrets(inventories.get(reveal), source))
        throw error
      }),
    )
  return reveal
}

/** Lets the error about one missing secret name the others of this inventory, so that the user provides all at once. */
export function setInventoryOf(reveal: RevealSecret, cluster: Cluster): void {
  inventories.set(reveal, cluster)
}

const inventories = new WeakMap<RevealSecret, Cluster>()

function otherMissingSecrets(cluster: Cluster | undefined, failed: SecretSource): string[] {
  if (cluster === undefined) return []
  const all = missingSecrets.getOrInsertComputed(
    cluster,
    () => new Set(sourcesIn(cluster).filter(isMissing).map(secretText)),
  )
  const failedText = secretText(failed)
  const named = all
    .values()
    .filter((each) => each !== failedText)
    .take(maxNamed)
    .toArray()
  const more = all.size - Number(all.has(failedText)) - named.length
  const list = `${named.join(', ')}${more > 0 ? ` and ${more} more` : ''}`
  return named.length === 0 ? [] : [`these secrets of the inventory are missing too: ${list}`]
}

/** Each missing secret has an error of its own, and thousands of users may lack their passwords. */
const missingSecrets = new WeakMap<Cluster, Set<string>>()
const maxNamed = 20

/** Searches all values, so that a new key of the inventory cannot be forgotten here. */
function sourcesIn(value: unknown): SecretSource[] {
  if (typeof value !== 'object' || value === null) return []
  const { from, name, path } = value as Record<string, unknown>
  if (from === 'env' && typeof name === 'string') return [{ from, name }]
  if (from === 'file' && typeof path === 'string') return [{ from, path }]
  return Object.values(value).flatMap(sourcesIn)
}

/** Opens no file, as a pipe can be read only once. */
function isMissing(source: SecretSource): boolean {
  return source.from === 'env' ? !process.env[source.name] : source.from === 'file' && !existsSync(source.path)
}

async function read(ask: Pick<AskPerson, 'secret'>, source: SecretSource): Promise<Secret> {
  if (source.from === 'prompt')
    return ask.secret(source.label, 'set it in the inventory as { env: NAME } or { file: PATH }')
  if (source.from === 'env') {
    const value = process.env[source.name]
    if (value !== undefined && value !== '') return new Secret(value)
    throw usageError(
      `the environment variable ${source.name} is not set`,
      `set ${source.name}: the inventory reads a secret from it`,
    )
  }
  try {
    return new Secret((await readText(source.path, { what: 'a secret', maxMiB: 4 })).replace(/[\r\n]+$/, ''))
  } catch (cause) {
    if (cause instanceof DeployError) throw cause
    throw usageError(
      `the secret in ${source.path} can't be read: ${(cause as NodeJS.ErrnoException).code ?? ''}`,
      'create that file, or check its path and its permissions',
    )
  }
}
