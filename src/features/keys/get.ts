import { tmpdir } from 'node:os'

import { DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import {
  findPast,
  isFile,
  readFile,
  readFrom,
  sourceText,
  wantedOf,
  withSpools,
  type MomentOptions,
  type Past,
  type SourceJson,
  type Wanted,
} from '#features/past/api.ts'
import type { CommonOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import { withSession, type Session } from '#session/session.ts'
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

/** Prints exactly the bytes of a value, except on a terminal. */
export function keysGet(text: string, options: CommonOptions & MomentOptions): Promise<ExitCode> {
  return toExitCode(options, async () => {
    const [selection, wanted] = [selectionOf(text, { exact: true }), wantedOf(options)]
    let found: KeyJson | undefined
    let code: ExitCode = exitCode.done
    if (wanted?.kind === 'from' && isFile(wanted))
      found = await withSpools(tmpdir(), (newSpool) =>
        whileReading(wanted.from, async (onProgress) =>
          keyIn(await readFile(wanted, { ...selection, newSpool }, { onProgress }), selection),
        ),
      )
    else
      code = await withSession({ command: 'keys get', stdout: 'answer' }, options, async (session) => {
        found = await onHosts(session, selection, wanted)
        session.emit({ type: 'note', message: `the value at ${sourceText(found.source)}` })
        return exitCode.done
      })
    if (found !== undefined) process.stdout.write(options.json === true ? `${JSON.stringify(found)}\n` : printed(found))
    return code
  })
}

function onHosts(session: Session, selection: Selection, wanted: Wanted | undefined): Promise<KeyJson> {
  return withSpools(session.state.snapshotFolder(), async (newSpool) => {
    if (wanted?.kind === 'from') return keyIn(await readFrom(session, wanted, { ...selection, newSpool }), selection)
    return withMember(session, async (member) => {
      const search = { ...selection, session, member, newSpool }
      return keyIn(await findPast(search, wanted ?? { kind: 'revision', revision: member.revision }), selection)
    })
  })
}

function keyIn({ source, spool }: Past, selection: Selection): KeyJson {
  const key = selection.prefix
  const spooled = spool.get(key)
  if (spooled === undefined)
    throw new DeployError({
      code: 'key-not-found',
      message: `the key ${keyText(key)} does not exist at ${sourceText(source)}`,
      next: `to see when it has changed: ${suggest`keys log ${selection.args}`}`,
    })
  const [value, { modRevision, hasLease }] = [spool.value(spooled), spooled]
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
