import type { ClusterStatus } from '#features/status/model.ts'
import { suggestionsOf } from '../instruments/check-suggestions.ts'
import { labRelease } from '../lab/releases/versions.ts'

/** What a user learns from the output of a command with `--json`. */
export interface Answer {
  exitCode: number | null
  /** The codes of its errors. */
  codes: string[]
  /** The message of its first error. */
  message: string
  /** The suggested commands that change members, in the order of their first appearance. */
  advice: string[]
  /** The stages at which it has paused. */
  pauses: string[]
  /** It names `--allow-downtime` as the way to continue. */
  asksForDowntime: boolean
  /** How many more failures the cluster survives, according to `status`. */
  survives: number | undefined
}

interface Line {
  type: string
  stage?: string
  error?: Problem & { problems?: Problem[] }
}

interface Problem {
  code?: string
  message: string
}

const changesMembers =
  /^(start|restart|up|upgrade|member (add|remove|replace)|change-ip|tls|rotate-certs|adopt --|exec --rolling|recover|snapshot restore|space --reclaim|enter|set-version|unplug|disarm|right-url|cancel-downgrade)/

/** Reads the output of a run on the model or on the lab. */
export function answerOf(exitCode: number | null, output: string): Answer {
  const lines = (output.match(/^\{.*\}$/gm) ?? []).map((line) => JSON.parse(line) as Line)
  const status = lines.find(({ type }) => type === 'status') as ClusterStatus | undefined
  const errors = lines.flatMap(({ type, error }) => (type === 'error' && error ? error : []))
  const problems = errors.flatMap((error) => (error.problems?.length ? error.problems : error))
  // A user reads the error first, although warnings are printed before it.
  const advice = status ? adviceOfStatus(status) : adviceIn([errors, lines.filter(({ type }) => type === 'warning')])
  return {
    exitCode,
    codes: [...new Set(problems.flatMap(({ code }) => code ?? []))],
    message: problems[0]?.message ?? '',
    advice: [
      ...new Set(
        [...advice, ...manualActsIn(JSON.stringify([status?.alarms, errors]))].map((command) =>
          command
            .replace(/ -i \S+/, '')
            .replace(`${process.cwd()}/`, '')
            .replace(/^exec --sudo --on (\S+) .* member update .*/, 'right-url $1')
            .replace(/^exec --sudo --on (\S+) .* downgrade cancel/, 'cancel-downgrade $1'),
        ),
      ),
    ].filter((each) => changesMembers.test(each)),
    pauses: lines.flatMap(({ type, stage = '' }) => (type === 'pause' ? stage : [])),
    survives: status?.quorum?.survives,
    asksForDowntime: JSON.stringify(errors).includes('--allow-downtime'),
  }
}

/** In the order of the text of `status`, which also has steps that are no `suggestions`. */
function adviceOfStatus({ members, operation, drift, ...rest }: ClusterStatus): string[] {
  return [
    ...members.flatMap((member) => [...(member.trouble?.match(/(?<=: etcd-deploy ).+/) ?? []), ...adviceIn(member)]),
    ...adviceIn([operation, drift]),
    ...(JSON.stringify(drift).match(/(?<=add it to nodes in [^"]+: )node\d/g) ?? []).map((node) => `enter ${node}`),
    ...(drift.changes.length > 0 && drift.refused.length === 0 && operation === null ? ['up'] : []),
    ...adviceIn(rest),
  ]
}

/** Returns the steps for advice that is no command of etcd-deploy. */
function manualActsIn(text: string): string[] {
  const hosts = text.match(/(?<=switch off the host of )node\d/g) ?? []
  return [
    ...hosts.map((node) => `unplug ${node}`),
    ...(text.includes('etcdctl alarm disarm') ? ['disarm'] : []),
    ...(text.includes('set version to 3.6 or later') ? [`set-version ${labRelease['3.6']}`] : []),
  ]
}

function adviceIn(value: unknown): string[] {
  return suggestionsOf(`${JSON.stringify({ value })}\n`).map((args) => args.join(' '))
}
