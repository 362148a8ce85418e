import type { PlanJson } from '#features/cluster/plan-text.ts'
import type { EventLine } from '#ui/json.ts'

/** What one command of a plan changes. */
export interface Changes {
  command: string
  /** Each as `HOST: WHAT`, sorted. */
  changes: string[]
  /** The members in the order of their first restart. The order of a later round depends on the next leader. */
  restarts: string[]
}

export function planIn(stdout: string): PlanJson | undefined {
  const line = /^.*"type":"plan".*$/m.exec(stdout)?.[0]
  return line === undefined ? undefined : (JSON.parse(line) as PlanJson)
}

export function plannedChanges({ commands, waves }: PlanJson): Changes[] {
  const remaining = [...waves]
  return commands.map(({ args, waveCount }) => changesOf(args, remaining.splice(0, waveCount).flat()))
}

/** Reads the changes that a command has made from its output with `--json`. */
export function madeChanges(args: readonly string[], stdout: string): Changes {
  const events = (stdout.match(/^\{.*\}$/gm) ?? []).map((line) => JSON.parse(line) as EventLine)
  const begun = events.filter((event) => event.type === 'change-begin')
  // A plan lists the revocation of unused keys under `pki`.
  return changesOf(
    args,
    begun.filter(({ what }) => what !== 'install the revocation list'),
  )
}

function changesOf(args: readonly string[], all: readonly PlanJson['waves'][number][number][]): Changes {
  return {
    command: args.join(' ').replace(/ -i \S+/, ''),
    // A wait is skipped if the member is faster than the controller.
    changes: all.flatMap(({ host, what }) => (what.startsWith('wait for ') ? [] : `${host}: ${what}`)).toSorted(),
    restarts: [...new Set(all.flatMap(({ takesDown }) => takesDown ?? []))],
  }
}
