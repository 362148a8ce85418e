import type { Machine } from './model/world.ts'

/** The scripts that may change a host whose lock the run does not hold, each with the reason. */
const exemptions: Record<string, string> = {
  'features/backups/stored/run-test.sh': 'it works in a temporary directory of its own, which it deletes',
  'engine/remove-own-record.sh': 'it deletes only the record of its own operation, on a host that has left the cluster',
  'login/lend.sh': 'it writes to a directory of this connection, for commands that only read and so take no lock',
}

/**
 * Watches a script that runs without the host's lock. The returned function names the harm, if the script has changed the
 * host, or is declared to.
 */
export function watchUnlocked(machine: Machine, names: readonly string[], changes: boolean): () => string | undefined {
  const before = partsOf(machine)
  return () => {
    if (names.some((name) => name in exemptions)) return undefined
    const after = partsOf(machine)
    const isChanged = after.length !== before.length || after.some((part, index) => part !== before[index])
    return changes || isChanged ? `changes a host without its lock: ${names.at(-1)}` : undefined
  }
}

function partsOf({ files, process, data, enabledUnits, redirects }: Machine): unknown[] {
  return [process, data, enabledUnits, redirects, ...files.values()]
}
