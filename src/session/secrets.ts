import { usageError, DeployError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { readText } from '#base/text-file.ts'
import type { RevealSecret, SecretSource } from '#inventory/model.ts'
import type { AskPerson } from '#ui/ask.ts'

/** Reads each secret only once, so that seven hosts with the same password ask one question. */
export function secretReader(ask: Pick<AskPerson, 'secret'>): RevealSecret {
  const known = new Map<string, Promise<Secret>>()
  return (source) => {
    const key = JSON.stringify(source)
    return known.getOrInsertComputed(key, () => read(ask, source))
  }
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
