import { randomBytes } from 'node:crypto'

import { exitCode, type ExitCode } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import type { Script } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession, type EventSessionOptions, type Session } from '#session/session.ts'
import { commandLine } from './command-line.ts'
import { accessPath, runOf, type HistoryEntry, type HistoryLine } from './entry.ts'
import { runOrigin } from './origin.ts'

type Recorded = Pick<Session, 'cluster' | 'connections' | 'signal'>

interface Access {
  command: string
  /** For connections that are not root: the cluster with its real settings of sudo. */
  sudoOf?: Cluster | undefined
}

/** Works like `withSession`, for a command that takes data out of the cluster. */
export function withRecordedSession(
  about: EventSessionOptions,
  options: CommonOptions,
  work: (session: Session) => Promise<ExitCode>,
): Promise<ExitCode> {
  return withSession(about, options, (session) => recordingAccess(session, about, () => work(session)))
}

/**
 * Records a command that takes no lock, but takes data out of the cluster or runs the user's program. The first line is
 * written as the work begins, so that a killed run leaves an entry too.
 */
export async function recordingAccess<Code extends number>(
  session: Recorded,
  { command, sudoOf }: Access,
  work: () => Promise<Code>,
): Promise<Code> {
  const { cluster, connections, signal } = session
  const about = {
    run: runOf(randomBytes(16).toString('hex')),
    cluster: cluster.name,
    time: new Date().toISOString(),
    command: commandLine(command, process.argv.slice(2)),
    ...runOrigin(session),
  }
  const write = (line: HistoryLine): Promise<void> =>
    writeOnHosts(connections, (host) => {
      const args = [accessPath(cluster), JSON.stringify(line), String(linesPerFile)]
      const ssh = sudoOf?.nodes.find(({ name }) => name === host)?.ssh
      if (ssh === undefined || ssh.user === 'root') return { text: appendEntry, args }
      // Recording must neither ask for a password, nor try a sudo that the inventory does not allow.
      if (ssh.sudo === false || ssh.sudo.password !== undefined) return { text: appendEntry, args: args.with(0, '') }
      return { text: throughSudo, args: [appendEntry, ...args] }
    })
  const begun = write({ ...about, number: 1, result: 'begun' })
  let result: HistoryEntry['result'] = 'failed'
  try {
    const code = await work()
    // The exit code of `exec` is that of the user's program, for which 4 is a failure.
    if (code === exitCode.done || (code === exitCode.differs && command !== 'exec')) result = 'done'
    return code
  } finally {
    const ended = new Date().toISOString()
    await Promise.all([begun, write({ ...about, ended, number: 2, result: signal.aborted ? 'interrupted' : result })])
  }
}

/** Runs a script that writes to the history on each connected host. A failure does not fail the command. */
export async function writeOnHosts(
  connections: Session['connections'],
  scriptFor: (host: string) => Script,
): Promise<void> {
  const options = { what: 'write the history', signal: AbortSignal.timeout(patienceMs), timeoutMs: patienceMs }
  await Promise.allSettled(
    [...connections].flatMap(([name, each]) =>
      each.kind === 'connected' ? [each.host.run([scriptFor(name)], options)] : [],
    ),
  )
}

export const appendEntry = shellFile(import.meta.url, './append-entry.sh')

const throughSudo = 'script=$1; shift; printf %s "$script" | sudo -n /bin/sh -s -- "$@"'

const linesPerFile = 1000

/** Short, so that a failed run does not wait long for a host whose connection is lost. */
const patienceMs = 3000
