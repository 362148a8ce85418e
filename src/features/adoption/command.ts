import { usageError, type ExitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { suggestAsIs } from '#base/suggest.ts'
import { toExitCode } from '#session/print-error.ts'
import type { ConvertOptions } from './conversion/convert.ts'
import type { InspectOptions } from './inspect.ts'

export interface AdoptOptions extends InspectOptions, ConvertOptions {
  convert?: true
  /** The names of nodes, separated by commas. */
  revert?: string
}

/** `adopt ADDRESS…` reads a running cluster, `--convert` takes its members over, and `--revert` gives them back. */
export async function adopt(addresses: readonly string[], options: AdoptOptions): Promise<ExitCode> {
  const isChange = options.convert === true || options.revert !== undefined
  const wrong = misuse(addresses, options, isChange)
  if (wrong !== undefined) return toExitCode(options, () => Promise.reject(wrong))
  if (options.convert === true) return (await import('./conversion/convert.ts')).convert(options)
  if (options.revert !== undefined) return (await import('./revert/revert.ts')).revert(options.revert, options)
  return (await import('./inspect.ts')).inspect(addresses, options)
}

function misuse(
  addresses: readonly string[],
  { convert, revert, binaries, rootPassword, state }: AdoptOptions,
  isChange: boolean,
): Error | undefined {
  if (convert === true && revert !== undefined) return usageError('--convert and --revert exclude each other')
  if (isChange && addresses.length > 0)
    return usageError(
      'addresses are only for the first step; --convert and --revert use the inventory',
      'name it with -i FILE',
    )
  if (isChange && binaries !== undefined)
    return usageError(
      '--binaries is only for the first step',
      `set binaries in the inventory: ${manual('docs/air-gapped.md')}`,
    )
  if (isChange && rootPassword !== undefined)
    return usageError('--root-password is only for the first step', 'set auth.root.password in the inventory')
  if (isChange && state !== undefined)
    return usageError(
      '--state is only for the first step',
      `set state in the inventory: ${manual('docs/shared-state.md')}`,
    )
  if (!isChange && addresses.length === 0)
    return usageError(
      'give the address of a host where a member of the cluster runs',
      `${suggestAsIs`adopt 10.0.0.1`}; the other members are found through it`,
    )
  return undefined
}
