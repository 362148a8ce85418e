import { resolve } from 'node:path'

import { usageError } from '#base/errors.ts'
import { suggest, suggestAsIs } from '#base/suggest.ts'
import type { Moment } from '#etcd/moment.ts'
import { isFile, type MomentOptions } from '#features/past/api.ts'
import type { CommonOptions } from '#session/options.ts'
import {
  momentIn,
  selectionOf,
  restoreTarget,
  type Selection,
  type SelectionOptions,
  type RestoreTarget,
} from '../selection.ts'
import { UndoFile, type Header } from './undo-file.ts'

/** The command-line options of `keys restore`. */
export interface KeyRestoreOptions extends CommonOptions, MomentOptions, SelectionOptions {
  allowUndecryptable?: true
  all?: true
  until?: string
  overwrite?: true
  prune?: true
  undo?: string
  abort?: true
}

/** What the user asks of `keys restore`: which keys, and the state (`target`) to which they return. */
export interface KeyRestoreRequest extends Selection {
  /** The command in canonical form, by which a later run recognises an interrupted one. */
  command: string
  /** The same with `--at` as it was typed, which may mean another time in a later run. */
  typed: string
  target: RestoreTarget | { kind: 'undo'; file: UndoFile }
  /** Limits the restore to the deletions that began up to this moment. */
  until?: Moment | undefined
}

/** Validates the command line. `text` is its argument, the key prefix, which is empty if none was given. */
export async function readKeyRestoreRequest(text: string, options: KeyRestoreOptions): Promise<KeyRestoreRequest> {
  const consent = options.allowUndecryptable === true && '--allow-undecryptable'
  if (options.undo !== undefined) {
    if (text !== '') throw usageError('--undo takes no prefix: its file names the keys')
    const file = await UndoFile.read(options.undo)
    const command = suggestAsIs`keys restore --undo ${file.path} ${consent}`
    return {
      ...selectionOf(file.header.namespace === undefined ? file.header.prefix : '', file.header),
      command,
      typed: command,
      target: { kind: 'undo', file },
    }
  }
  // An empty variable in a script must not select the whole cluster.
  if (options.namespace === undefined && (text === '') !== (options.all === true))
    throw usageError(
      'name a prefix, or give --all for all keys of the cluster',
      'for Kubernetes, there is also --namespace NAME',
    )
  const selection = selectionOf(text, options)
  const target = restoreTarget(selection, options)
  const from = target.kind === 'from' && isFile(target) ? resolve(target.from) : options.from
  const until = momentIn(options.until, '--until')
  const commandAt = (at: string | undefined, end: string | undefined): string => {
    const values = Object.entries({ at, revision: options.revision, from, until: end })
    const words = [
      ...values.flatMap(([flag, value]) => (value === undefined ? [] : [`--${flag}`, value])),
      ...(['all', 'overwrite', 'prune'] as const).flatMap((flag) => (options[flag] === true ? [`--${flag}`] : [])),
    ]
    return suggestAsIs`keys restore ${selection.args} ${words} ${consent}`
  }
  const absoluteTime = (moment: RestoreTarget | undefined): string | undefined =>
    moment?.kind === 'time' ? new Date(moment.timeMs).toISOString() : undefined
  const command = commandAt(absoluteTime(target), absoluteTime(until) ?? options.until)
  return { ...selection, command, typed: commandAt(options.at, options.until), target, until }
}

/**
 * Kubernetes deletes an object whose owner is missing. Returns true if the request includes the owners of its objects:
 * it selects a whole namespace or, with `--until`, whole deletions.
 */
export function coversOwners({ namespace, until }: Pick<KeyRestoreRequest, 'namespace' | 'until'>): boolean {
  return namespace !== undefined || until !== undefined
}

/**
 * Whether this request repeats the interrupted restore whose undo file has this `header`. A relative time such as `--at
 * '10m ago'` matches only for an hour: after that, the user probably means another incident.
 */
export function resumes({ command, typed }: KeyRestoreRequest, header: Header, nowMs: number): boolean {
  return header.command === command || (header.typed === typed && nowMs - Date.parse(header.time) < 3_600_000)
}

export function undoCommand({ path }: UndoFile): string {
  return suggest`keys restore --undo ${path}`
}
