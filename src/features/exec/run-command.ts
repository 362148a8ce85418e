import { DeployError } from '#base/errors.ts'
import { hostOf } from '#engine/observe.ts'
import { task } from '#engine/task.ts'
import type { Node } from '#inventory/model.ts'
import { closeAll, connectToAll } from '#session/connect.ts'
import { outputWriter } from '#session/host-output-session.ts'
import type { CommonOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { hostLines, linesForPeople, linesForPrograms } from '#ui/host-lines.ts'
import { jsonLine } from '#ui/json.ts'
import { shellHint, withoutSudo } from './command.ts'
import type { RollingJob } from './rolling-job.ts'

/** Runs the command of the user on one host, in the same way as plain `exec`, and prints its output. */
export async function runCommand(
  session: Session,
  options: CommonOptions,
  node: Node,
  { words, sudo }: RollingJob,
): Promise<void> {
  const { cluster, emit, signal } = session
  const { name: host } = node
  // The arguments may contain secrets, which must stay out of the log of the run.
  const what = `run ${words[0]?.split(/\s/)[0]}`
  const colors = { stdout: await loadColorsFor('stdout'), stderr: await loadColorsFor('stderr') }
  const form = options.json === true ? linesForPrograms() : linesForPeople([...session.connections.keys()], colors)
  const write = outputWriter()
  const lines = hostLines({ hosts: [host], form, write })
  // Without --sudo, open a second connection, because the session's connection runs every command as root.
  const asUser =
    sudo || node.ssh.user === 'root'
      ? undefined
      : await connectToAll(withoutSudo({ ...cluster, nodes: [node] }), undefined, {
          ...session,
          command: 'exec --rolling',
          options,
        })
  await task(emit, { id: `run-${host}`, what: `${host}: ${what}` }, async () => {
    const end = await hostOf(asUser ?? session.connections, host)
      .stream(words, {
        what,
        signal,
        timeoutMs: node.timeouts.commandMs,
        onOutput: (from, bytes) => lines.add(host, from, bytes),
      })
      .finally(() => lines.end(host))
    if (end.kind === 'interrupted') throw signal.reason
    if (options.json === true) await write('stdout', jsonLine({ type: 'exit', host, exitCode: end.code }, new Date()))
    if (end.code === 0) return
    throw new DeployError({
      host,
      message: 'the command has failed, so no further host was begun',
      tried: what,
      answered: `exit code ${end.code}`,
      next: ['fix the cause that its output shows, then run the same command again', ...shellHint(words, end.code)],
    })
  }).finally(() => asUser && closeAll(asUser))
}
