import type { ExitCode } from '#base/errors.ts'
import { withoutPartitionsAdvice } from '#observe/partitions.ts'
import { machineContext } from '#session/machines.ts'
import { withSession } from '#session/session.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { columnsOf, fit } from '#ui/fit.ts'
import { jsonText } from '#ui/json.ts'
import { withDataComparison, type StatusOptions } from './deep.ts'
import { statusOf } from './evaluate.ts'
import { readStatus } from './read.ts'
import { loadSections, readMachines } from './sections.ts'
import { displayOn } from './text/status-table.ts'
import { statusText } from './text/status-text.ts'

export function status(options: StatusOptions): Promise<ExitCode> {
  return withSession({ command: 'status', stdout: 'answer' }, options, async (session) => {
    const reading = await readStatus({ ...session, emit: withoutPartitionsAdvice(session.emit) }, () =>
      readMachines(machineContext({ ...session, options, command: 'status' })),
    )
    const sections = await loadSections()
    const observed = statusOf(await withDataComparison(session, options, reading), sections)
    const { stdout } = process
    if (options.json === true) session.answer(`${jsonText(observed)}\n`)
    else {
      const colors = await loadColorsFor('stdout')
      const text = statusText(observed, displayOn(stdout, colors), sections)
      session.answer(`${fit(text, columnsOf(stdout))}\n`)
    }
    return observed.exitCode
  })
}
