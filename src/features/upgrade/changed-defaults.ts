import { defaultOf, flagIn } from '#etcd/releases/flag-defaults.ts'
import { flags } from '#etcd/releases/flags.ts'
import type { Cluster } from '#inventory/model.ts'
import type { UpgradePath } from './upgrade-path.ts'

/** Returns a line for each default that the upgrade changes, unless the new inventory sets it for every node. */
export function changedDefaults({ nodes }: Cluster, { from, to }: UpgradePath): string[] {
  return Object.keys(flags).flatMap((name) => {
    const flag = flagIn(name, from)
    const newName = [name, flag?.renamedTo ?? ''].find((each) => flagIn(each, to) !== undefined)
    // etcd-deploy chooses the logger itself.
    if (flag === undefined || newName === undefined || name === 'logger') return []
    const [before = 'none', after = 'none'] = [defaultOf(name, from), defaultOf(newName, to)]
    if (before === after || nodes.every(({ settings }) => settings[newName] !== undefined)) return []
    return [`etcd ${to} has another default for ${newName}: ${after} instead of ${before}`]
  })
}
