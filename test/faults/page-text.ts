import { notRun, type Outcome } from './run-trials.ts'

/** `about` names the commit, the release of etcd and the machine. */
export function pageText(outcomes: readonly Outcome[], about: readonly string[]): string {
  const failed = outcomes.filter(({ failure }) => failure !== undefined).length
  const chains = outcomes.filter(isChain)
  const others = outcomes.filter((each) => !isChain(each))
  const kills = chains.reduce((total, { hits }) => total + hits, 0)
  const summary = [
    `Killed: ${listOf(chains.map(({ trial }) => `\`${trial.operation.replace(/:.*/, '')}\``))}`,
    `Other faults: ${listOf(others.map(({ trial }) => trial.fault))}`,
    ...outcomes.flatMap(troubleOf),
    ...about,
  ]
  return `# Faults

If a command is interrupted, run it again. The fault tests do so on a cluster of three members, while clients write and read.
In the end, all of this must hold:

- The command succeeds. (A \`snapshot restore\` or \`recover\` that had already finished is refused, because the cluster exists then.)
- \`up\` finds nothing to change, and \`status\` reports no problem.
- No write that etcd had acknowledged is lost, and no read returned an outdated value (the history of each key is linearizable).
- All members hold the same data, and there is no alarm.
- A new leader was only elected if the previous one had to restart or was removed, or because of the fault or a stalled test machine.
- No lock, record or temporary file is left, neither on the hosts nor on the controller.

## Method

Each operation is killed (\`kill -9\`), started again, and killed at the next moment that was not hit yet, until it finishes. The moments
are: while a change runs on a host, just after it, and the steps that save a snapshot or write the record or the inventory.
A change that several hosts make in parallel counts once. \`check\` and \`backup now\` are killed once, while
a host works for them. Operations that form, replace or remove a cluster, or repair a damaged one, run without clients.

A power cut loses all that was not synced: hosts and controller have XFS on loop devices, with etcd's data on a disk of its own. A
blackout cuts all machines at once. It hits each change of \`up\`, \`adopt\`, \`rotate-certs\`, \`upgrade\`, \`snapshot restore\` and \`recover\`.
It also follows the end of every operation, and must then change no file.

Each other fault hits a few operations once: \`Ctrl-C\` on the controller, the others on a host.
A trial that fails is repeated once alone, and counts as failed if it fails again.

## Result

\`npm run test:faults\` writes this page. The trials ran on the commits below, and are not repeated after each later fix.

**${outcomes.length - failed} trials passed and ${failed} did not, with ${kills} kills.**

${summary.map((line) => `- ${line}\n`).join('')}`
}

function troubleOf({ trial, failure }: Outcome): string[] {
  if (failure === undefined) return []
  return [`**${failure === notRun ? 'Not run' : 'Failed'}:** ${trial.operation} (${trial.fault})`]
}

function isChain({ trial }: Outcome): boolean {
  return trial.fault === 'kill'
}

function listOf(names: readonly string[]): string {
  return [...new Set(names)].toSorted().join(', ')
}
