import { setTimeout as sleep } from 'node:timers/promises'

import { DeployError, exitCode } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { task } from '#engine/task.ts'
import type { Node } from '#inventory/model.ts'
import type { Reconnect, Session } from '#session/session.ts'
import { durationText } from '#ui/units.ts'
import { markProbe, phaseIn, type Phase } from './marks.ts'

interface Rebooting {
  session: Session
  record: OperationRecord
  reconnect: Reconnect
}

/** Reboots a host, and waits until it answers with another boot ID. */
export function reboot(run: Rebooting, node: Node): Promise<void> {
  const { cluster, connections, emit, signal, fence } = run.session
  const { name } = node
  return task(emit, { id: `reboot-${name}`, what: `${name}: reboot the host` }, async () => {
    const options = { what: 'reboot the host', signal, fence, timeoutMs: 30_000 }
    const script = { text: rebootHost, args: [cluster.service.name] }
    // The shutdown may end the connection or the script before the answer arrives.
    const result = await runScript(hostOf(connections, name), script, options).catch(() => undefined)
    const failed = result?.code === 1
    // Keep checking for a while, because programs can delay a shutdown for some seconds before systemd begins it.
    const untilMs = Date.now() + (failed ? 0 : 45_000)
    do {
      await sleep(1000, undefined, { signal })
      // The host reports the phase `must-reboot` until its boot ID has changed.
      if ((await awaitHost(run, node)) !== 'must-reboot') return
    } while (Date.now() < untilMs)
    const stderr = result?.stderr.trim() || 'the host still has the same boot ID, and does not shut down'
    throw new DeployError(scriptFailure(name, options.what, { code: 1, stderr }))
  })
}

/** Waits until a host answers and does not shut down. Returns its phase: how far `exec --rolling` has come there. */
export async function awaitHost(run: Rebooting, { name, timeouts }: Node): Promise<Phase> {
  const { emit, signal } = run.session
  const beganMs = Date.now()
  const patienceMs = Math.max(20 * 60_000, timeouts.startMs)
  let previousError: Error | undefined
  for (let tries = 1; ; tries++) {
    const answer = await readPhase(run, name).catch((error: Error) => error)
    signal.throwIfAborted()
    if (!(answer instanceof Error) && answer !== 'shutting-down') return answer
    const state = answer instanceof Error ? answer.message : 'it shuts down'
    // Give up if retrying cannot help. A changed host key has a special exit code. A rejected password is not tried
    // again, so the very same error object returns.
    if (answer === previousError || (answer instanceof DeployError && answer.exitCode !== exitCode.failed)) throw answer
    if (Date.now() - beganMs > patienceMs)
      throw new DeployError({
        host: name,
        message: `the host is not back after ${durationText(patienceMs)}`,
        tried: 'log in after the reboot',
        answered: state,
        next: 'check its console; once it is back, run the same command again to resume',
      })
    emit({ type: 'progress', id: `reboot-${name}`, host: name, what: 'wait for the host', state })
    // Back off, because firewalls such as ufw ban an address after six connections in 30 s.
    await sleep(Math.min(10_000, 2000 * tries), undefined, { signal })
    if (!(answer instanceof Error)) continue
    previousError = answer
    await run.reconnect(name)
  }
}

async function readPhase(
  { session: { cluster, connections, signal }, record }: Rebooting,
  name: string,
): Promise<Phase> {
  const options = { what: 'read the boot ID', signal, timeoutMs: 15_000 }
  const { script } = markProbe(cluster, record)
  const { code, stdout, stderr } = await runScript(hostOf(connections, name), script, options)
  if (code !== 0) throw new DeployError(scriptFailure(name, options.what, { code, stderr }))
  return phaseIn(stdout)
}

const rebootHost = shellFile(import.meta.url, './reboot-host.sh')
