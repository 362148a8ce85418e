import { exitCode, type ExitCode } from '#base/errors.ts'
import { explain } from '#inventory/explain/cluster.ts'
import { openInventory } from '#inventory/load.ts'
import type { CommonOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { printFitted } from '#ui/fit.ts'
import { remarkLine } from '#ui/text.ts'
import { inventoryJson, resolvedInventoryText } from './text.ts'

/** Prints the effective inventory, without connecting to hosts or reading secrets. */
export function inventory(options: CommonOptions): Promise<ExitCode> {
  return toExitCode(options, async () => {
    const { cluster, inventory: raw, source } = await openInventory(options.inventory, { connects: false })
    const all = explain(cluster, raw, await source())
    const { stdout } = process
    if (options.json === true) {
      stdout.write(`${JSON.stringify(inventoryJson(cluster, all))}\n`)
      return exitCode.done
    }
    const colors = await loadColorsFor('stdout')
    const nodes = cluster.nodes.map(({ name }) => name)
    stdout.write(
      `${resolvedInventoryText({ ...cluster, nodes }, all, { colors, columns: stdout.columns ?? Infinity })}\n`,
    )
    for (const warning of cluster.warnings) printFitted(`! ${remarkLine(warning)}`)
    return exitCode.done
  })
}
