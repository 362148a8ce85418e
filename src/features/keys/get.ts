import { tmpdir } from 'node:os'

import { DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { withRecordedSession } from '#features/history/api.ts'
import {
  findPast,
  isFile,
  readFile,
  readFrom,
  pastSourceText,
  wantedOf,
  withSpools,
  type MomentOptions,
  type Past,
  type SourceJson,
  type WantedPast,
} from '#features/past/api.ts'
import type { CommonOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import type { Session } from '#session/session.ts'
import { whileReading } from '#snapshots/reading.ts'
import { keyText, valueText } from './key-text.ts'
import { kubernetesObject, type KubernetesObject } from './kubernetes/label.ts'
import { withMember } from './member.ts'
import { selectionOf, type Selection } from './selection.ts'

/** The output of `keys get --json`. */
export interface KeyJson {
  v: 1
  type: 'key'
  source: SourceJson
  /** Bytes that are not printable are written as `\xHH`. */
  key: string
  /** In base64. */
  value: string
  /** The revision of its last change. */
  modRevision: number
  hasLease: boolean
  kubernetes: KubernetesObject | null
}

/**
 * `keys get`: prints the value that a key had at a moment, or has now. Prints exactly its bytes, except on a terminal.
 */
export function keysGet(text: string, options: CommonOptions & MomentOptions): Promise<ExitCode> {
  return toExitCode(options, async () => {
    const selection = selectionOf(text, { exact: true })
    const wanted = wantedOf(options)
    let result: KeyJson | undefined
    let code: ExitCode = exitCode.done
    // A local snapshot file in `--from` needs no hosts. A spool is a temporary store for the keys that are read.
    if (wanted?.kind === 'from' && isFile(wanted))
      result = await withSpools(tmpdir(), (newSpool) =>
        whileReading(wanted.from, async (onProgress) =>
          keyIn(await readFile(wanted, { ...selection, newSpool }, { onProgress }), selection),
        ),
      )
    else
      code = await withRecordedSession({ command: 'keys get', stdout: 'answer' }, options, async (session) => {
        result = await readKeyFromHosts(session, selection, wanted)
        session.emit({ type: 'note', message: `the value at ${pastSourceText(result.source)}` })
        return exitCode.done
      })
    if (result !== undefined)
      process.stdout.write(options.json === true ? `${JSON.stringify(result)}\n` : printed(result))
    return code
  })
}

/** Reads the key from the backup that `--from` names, or else at the wanted moment, by default the newest revision. */
function readKeyFromHosts(session: Session, selection: Selection, wanted: WantedPast | undefined): Promise<KeyJson> {
  return withSpools(session.state.snapshotFolder(), async (newSpool) => {
    if (wanted?.kind === 'from') return keyIn(await readFrom(session, wanted, { ...selection, newSpool }), selection)
    return withMember(session, async (member) => {
      const search = { ...selection, session, member, newSpool }
      return keyIn(await findPast(search, wanted ?? { kind: 'revision', revision: member.revision }), selection)
    })
  })
}

function keyIn({ source, spool }: Past, selection: Selection): KeyJson {
  // The selection is exact, so its prefix is the whole key.
  const key = selection.prefix
  const spooled = spool.get(key)
  if (spooled === undefined)
    throw new DeployError({
      code: 'key-not-found',
      message: `the key ${keyText(key)} does not exist at ${pastSourceText(source)}`,
      next: `to see when it has changed: ${suggest`keys log ${selection.args}`}`,
    })
  const value = spool.value(spooled)
  const { modRevision, hasLease } = spooled
  const kubernetes = kubernetesObject(key, value) ?? null
  return {
    v: 1,
    type: 'key',
    source,
    key: keyText(key),
    value: value.toString('base64'),
    modRevision,
    hasLease,
    kubernetes,
  }
}

function printed({ value }: KeyJson): Buffer | string {
  const bytes = Buffer.from(value, 'base64')
  return process.stdout.isTTY ? `${valueText(bytes).replace(/\n$/, '')}\n` : bytes
}
