import type { ExitCode } from '#base/errors.ts'
import type { LocalSession } from './local-session.ts'
import type { CommonOptions } from './options.ts'
import { withSession } from './session.ts'

/** Runs a local command that changes `pki/` on the newest shared state, under the locks of the hosts. */
export function changingSharedState(
  { colors }: Pick<LocalSession, 'colors'>,
  command: string,
  options: CommonOptions,
  work: (session: LocalSession) => Promise<ExitCode>,
): Promise<ExitCode> {
  return withSession({ command, stdout: 'answer' }, options, async ({ cluster, state, ask, reveal, emit, sharing }) => {
    const printNote = (message: string): void => emit({ type: 'note', message })
    const run = async (): Promise<ExitCode> =>
      work({ cluster, state, ask, reveal, printNote, colors, store: await state.openPkiToSign() })
    return sharing?.changing(run) ?? run()
  })
}
