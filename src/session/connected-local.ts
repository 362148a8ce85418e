import type { ExitCode } from '../base/errors.ts'
import type { Emit } from '../engine/events.ts'
import { adviceOf } from '../ui/phrases.ts'
import { closeAll, connectToAll } from './connect.ts'
import type { LocalSession } from './local-session.ts'
import type { CommonOptions } from './options.ts'
import { withSession } from './session.ts'
import { fetchSharedState } from './sharing.ts'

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

/** Connects only to fetch a newer shared state, for a command that reads `pki/` before its session begins. */
export async function fetchFirst(
  local: Omit<LocalSession, 'store'>,
  command: string,
  options: CommonOptions,
): Promise<void> {
  const { signal } = new AbortController()
  const emit: Emit = (event) => {
    if (event.type === 'note' || event.type === 'warning') local.printNote(event.message)
    for (const line of adviceOf(event)) process.stderr.write(`${line}\n`)
  }
  const connections = await connectToAll(local.cluster, undefined, { ...local, command, options, emit, signal })
  try {
    await fetchSharedState({ ...local, connections, emit, signal })
  } finally {
    closeAll(connections)
  }
}
