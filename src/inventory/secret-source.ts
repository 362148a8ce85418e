import type { SecretOption } from './define.ts'
import type { SecretSource } from './model.ts'
import { localPath } from './paths/local-path.ts'
import type { Surroundings } from './ssh.ts'

/** Resolves the source of a secret. `label` is the text of the prompt. */
export function secretSource(
  option: SecretOption | undefined,
  label: string,
  environment: Pick<Surroundings, 'home' | 'folder'>,
): SecretSource | undefined {
  if (option === undefined) return undefined
  if (option === 'prompt') return { from: 'prompt', label }
  return 'env' in option
    ? { from: 'env', name: option.env }
    : { from: 'file', path: localPath(option.file, environment.home, environment.folder) }
}
