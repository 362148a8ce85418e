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

/** Succeeds even for a broken cluster. Otherwise `… > new && mv new etcd.prom` would drop the metrics that matter. */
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

/** A cluster that cannot be read does not hold back the metrics of the others. */
export async function printMetricsOfSeveral(answers: readonly ClusterAnswer[]): Promise<ExitCode> {
  for (const answer of answers)
    if ('error' in answer) process.stderr.write(`${cleanLine(`${answer.inventory}: ${answer.error.message}`)}\n`)
  const read = answers.flatMap((answer) => ('status' in answer ? [answer.status] : []))
  process.stdout.write(metricsText(read, await loadSections()))
  return read.length === 0 ? exitCode.failed : exitCode.done
}
