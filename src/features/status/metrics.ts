import { exitCode, type ExitCode } from '#base/errors.ts'
import { machineContext } from '#session/machines.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession } from '#session/session.ts'
import { cleanLine } from '#ui/text.ts'
import { statusOf } from './evaluate.ts'
import { metricsText } from './metrics-text.ts'
import { readStatus } from './read.ts'
import { loadSections, readMachines } from './sections.ts'
import type { ClusterAnswer } from './text/clusters-text.ts'

/**
 * Prints the status for Prometheus. It succeeds even for a broken cluster, as `… > new && mv new etcd.prom` would
 * otherwise drop the metrics that matter.
 */
export function statusMetrics(options: CommonOptions): Promise<ExitCode> {
  const silentUnlessChanging = options.verbose !== true
  return withSession({ command: 'status', stdout: 'answer', silentUnlessChanging }, options, async (session) => {
    const reading = await readStatus(session, () =>
      readMachines(machineContext({ ...session, options, command: 'status' })),
    )
    const sections = await loadSections()
    session.answer(metricsText([statusOf(reading, sections)], sections))
    return exitCode.done
  })
}

/** Prints the metrics of the clusters that could be read, and the errors of the others. Fails only if none was read. */
export async function printMetricsOfSeveral(answers: readonly ClusterAnswer[]): Promise<ExitCode> {
  for (const answer of answers)
    if ('error' in answer) process.stderr.write(`${cleanLine(`${answer.inventory}: ${answer.error.message}`)}\n`)
  const read = answers.flatMap((answer) => ('status' in answer ? [answer.status] : []))
  process.stdout.write(metricsText(read, await loadSections()))
  return read.length === 0 ? exitCode.failed : exitCode.done
}
