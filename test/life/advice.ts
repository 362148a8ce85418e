import type { ClusterStatus } from '#features/status/model.ts'
import { suggestionsOf } from '../instruments/check-suggestions.ts'
import type { Run } from '../instruments/run-cli.ts'
import { eventsOf, problemsOf } from '../integration/support/run-events.ts'
import { commandOf, kindOf } from './commands.ts'
import type { Model } from './model.ts'

/** What a user learns from a run. */
export interface Answer {
  isDone: boolean
  codes: string[]
  suggestions: string[][]
  /** The errors and warnings, in which the user finds the names of variables and flags. */
  text: string
}

export interface Situation {
  /** The commands that wait, from the goal to the one that has just failed. */
  pending: readonly (readonly string[])[]
  /** The advice that was followed so far. */
  followed: readonly (readonly string[])[]
  /** The variables that are old or missing on this controller. */
  wrongSecrets: readonly string[]
  hasOldInventory: boolean
}

export type Remedy = 'get the secrets' | 'pull the inventory' | 'answer yes' | string[]

export const nightlyRun = ['maintain', '--every', '2m']

export function answerOf(run: Run, model: Pick<Model, 'isAuthOn' | 'isPaused'>): Answer {
  const status = lineOf<ClusterStatus>(run, 'status')
  if (status !== undefined) return answerOfStatus(status, model)
  const warnings = eventsOf(run, 'warning')
  const reported = [...problemsOf(run), ...warnings]
  // Some commands have no `--json`, and others print their warnings as text.
  const codes = [...reported.flatMap(({ code }) => code ?? []), ...(run.stderr.match(/(?<=code +)[a-z-]+/g) ?? [])]
  return {
    isDone: run.code === 0 || (run.code === 4 && !codes.includes('signer-outdated')),
    codes,
    suggestions: [
      ...suggestionsIn([problemsOf(run), warnings.filter(({ code }) => code?.endsWith('-outdated'))]),
      ...suggestionsOfText(run.stderr),
    ],
    text: JSON.stringify(reported) + run.stderr,
  }
}

/** Returns undefined if the answer has no advice that is left to try. */
export function remedyFor({ codes, suggestions, text }: Answer, situation: Situation): Remedy | undefined {
  const { pending, followed, wrongSecrets, hasOldInventory } = situation
  const namesSecret = codes.includes('passphrase-wrong') || codes.includes('password-replaced')
  if (wrongSecrets.some((name) => namesSecret || text.includes(name))) return 'get the secrets'
  const count = (calls: Situation['followed'], args: string[]): number =>
    calls.filter((each) => each.join(' ') === args.join(' ')).length
  const open = suggestions
    .map((args) => (args[0] === 'maintain' ? nightlyRun : args))
    // A CA rotation has three stages.
    .filter(
      (args) => isWanted(args, pending[0] ?? [], codes) && count(pending, args) === 0 && count(followed, args) < 3,
    )
    .toSorted((a, b) => count(followed, a) - count(followed, b))
  if (hasOldInventory && codes.includes('inventory-outdated'))
    return open.find((args) => args.includes('--update-inventory')) ?? 'pull the inventory'
  if (codes.includes('input-needed') && text.includes('--yes')) return 'answer yes'
  return open[0]
}

export function lineOf<T extends { type: string }>({ events }: Pick<Run, 'events'>, type: T['type']): T | undefined {
  return (events as { type: string }[]).find((line): line is T => line.type === type)
}

/** The user gives up neither the goal, nor data, members or protection. */
function isWanted(args: readonly string[], goal: readonly string[], codes: readonly string[]): boolean {
  const command = commandOf(args)
  if (args.some((word) => /^([A-Z][A-Z=,…]+|--abort|--discard|--purge|--allow-old-.*)$/.test(word))) return false
  if (command === 'member remove' && codes.includes('host-not-cleaned')) return true
  if (['down', 'stop', 'recover', 'snapshot restore', 'member remove', 'auth disable'].includes(command))
    return command === commandOf(goal).replace('state restore', 'snapshot restore')
  if (command === 'upgrade' && args.length > 1) return goal[0] === 'upgrade'
  return command !== 'exec' && (kindOf(args) !== 'reads' || /^(backup now|certs export|snapshot test)$/.test(command))
}

function answerOfStatus(status: ClusterStatus, { isAuthOn, isPaused }: Pick<Model, 'isAuthOn' | 'isPaused'>): Answer {
  const { members, drift, certificatesDue } = status
  const isWaiting = isPaused && status.operation?.name.startsWith('rotate-certs') === true
  // The checks of the walk keep trying the replaced passwords.
  const hasOwnLogins = status.warnings.some(({ code }) => code === 'login-failing')
  const warnings = status.warnings.filter(({ code }) => code !== 'login-failing' && (isAuthOn || code !== 'auth-off'))
  const clientCertificates = status.clientCertificates?.filter(({ due }) => due)
  const findings = [
    ...(isWaiting || status.operation === null ? [] : [status.operation]),
    ...(isWaiting ? [] : drift.refused),
    ...warnings.filter(({ severity }) => severity !== 'note'),
    ...members.filter(({ health }) => health !== 'healthy'),
  ]
  // `status` leaves these conclusions to its reader.
  const implied = [
    ...(certificatesDue.length > 0 ? [nightlyRun] : []),
    ...(members.some(({ health }) => health === 'stopped') ? [['start']] : []),
    ...(drift.changes.length + (status.auth?.differences.length ?? 0) > 0 && !isWaiting ? [['up']] : []),
  ]
  const isExplained = findings.length + implied.length === 0 && (isWaiting || !isAuthOn || hasOwnLogins)
  return {
    isDone: status.exitCode === 0 || (status.exitCode === 4 && isExplained),
    codes: [...drift.refused, ...warnings].flatMap(({ code }) => code ?? []),
    suggestions: [
      ...suggestionsIn(findings),
      ...implied,
      ...suggestionsIn({ ...status, warnings, clientCertificates, operation: null, drift: null }),
    ],
    text: JSON.stringify([findings, drift.changes, certificatesDue, warnings]),
  }
}

function suggestionsIn(value: unknown): string[][] {
  return suggestionsOf(`${JSON.stringify({ value })}\n`)
}

/** Returns the commands that end a line of advice in the error of a command without `--json`. */
export function suggestionsOfText(stderr: string): string[][] {
  const advice = stderr.match(/^ {4}next .*(\n {14}.*)*/gm) ?? []
  return (advice.join('\n').match(/(?<=: etcd-deploy )[\w -]+$/gm) ?? []).map((line) => line.split(' '))
}
