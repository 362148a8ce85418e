import { exitCode, type ExitCode } from '#base/errors.ts'
import { task } from '#engine/task.ts'
import { withRecordedSession } from '#features/history/api.ts'
import {
  readPresentKeys,
  pastSourceText,
  withSpools,
  type MomentOptions,
  type Past,
  type PresentKeys,
  type SourceJson,
} from '#features/past/api.ts'
import type { CommonOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import { changeKinds, compareSpools, type ChangeKind } from './compare.ts'
import { keyText, valueText } from './key-text.ts'
import { kubernetesObject, keyLabel, type KubernetesObject } from './kubernetes/label.ts'
import { findTarget } from './kubernetes/namespace.ts'
import { withMember } from './member.ts'
import { prefixAdvice } from './mistyped-prefix.ts'
import { keysText, limitOf, selectionOf, restoreTarget, type SelectionOptions } from './selection.ts'

export interface DiffOptions extends CommonOptions, MomentOptions, SelectionOptions {
  values?: true
  limit?: string
}

/** The output of `keys diff --json`. */
export interface KeysDiffJson {
  v: 1
  type: 'keys-diff'
  source: SourceJson
  /** The present revision. */
  revision: number
  /** `leased` counts the deleted, changed and created keys that had or have a lease. */
  counts: { deleted: number; changed: number; created: number; unchanged: number; leased: number }
  keys: DifferenceJson[]
}

export interface DifferenceJson {
  /** Bytes that are not printable are written as `\xHH`. */
  key: string
  change: ChangeKind
  hasLease: boolean
  /** The deleted key still exists, but Kubernetes has marked it for deletion. */
  isTerminating: boolean
  kubernetes: KubernetesObject | null
  /** Only with `--values`, in base64. Null if the key did not or does not exist. */
  values?: { past: string | null; present: string | null }
}

/**
 * `keys diff`: compares the keys of a past moment with the present ones. Each state is read into a spool, which keeps
 * the keys in memory and their values in a temporary file.
 */
export function keysDiff(keyArgument: string, options: DiffOptions): Promise<ExitCode> {
  return toExitCode(options, async () => {
    const selection = selectionOf(keyArgument, options)
    const pastMoment = restoreTarget(selection, options)
    const outputOptions = {
      limit: limitOf(options.limit, options.json === true ? Infinity : 50),
      values: options.values,
      root: selection.root,
    }
    // A session holds its answer in memory until it ends. The JSON may be too large for that, so it is printed from
    // the spools afterwards.
    using spools = new DisposableStack()
    let result: KeysDiff | undefined
    const code = await withRecordedSession({ command: 'keys diff', stdout: 'answer' }, options, (session) =>
      withSpools(
        session.state.snapshotFolder(),
        (newSpool) =>
          withMember(session, async (member) => {
            const search = { ...selection, session, member, newSpool }
            const past = await findTarget(search, pastMoment)
            const diff = await task(
              session.emit,
              { id: 'compare', what: 'compare with the present keys' },
              async (_, onKey) =>
                keysDiffOf(past, await readPresentKeys(member.kv, { ...search, onKey }), outputOptions),
            )
            // If no key was selected, then or now, the prefix may be mistyped.
            const advice = Object.values(diff.counts).some(Boolean) ? undefined : await prefixAdvice(search)
            if (advice) session.emit({ type: 'warning', message: 'no key has this prefix', next: [advice] })
            if (options.json === true) result = diff
            else session.answer(`${diffText({ ...diff, keys: await Array.fromAsync(diff.keys) })}\n`)
            return changeKinds.some((kind) => diff.counts[kind] > 0) ? exitCode.differs : exitCode.done
          }),
        spools,
      ),
    )
    if (result !== undefined && (code === exitCode.done || code === exitCode.differs))
      for await (const piece of diffJson(result))
        await new Promise((resolve) => void process.stdout.write(piece, resolve))
    return code
  })
}

/** The result, with keys that are described only while they are printed, as there may be millions. */
type KeysDiff = Omit<KeysDiffJson, 'keys'> & { keys: AsyncIterable<DifferenceJson> }

/**
 * Compares two states. It counts all differences, but lists at most `limit` of each kind. `root` is the prefix below
 * which Kubernetes keeps its keys.
 */
export async function keysDiffOf(
  { source, spool: before }: Past,
  { revision, spool: after }: PresentKeys,
  { limit, values, root }: { root?: string; limit: number; values: true | undefined },
): Promise<KeysDiff> {
  const { counts, differences } = await compareSpools(before, after, root)
  async function* listed(): AsyncGenerator<DifferenceJson> {
    const seen = { deleted: 0, changed: 0, created: 0 }
    for await (const { kind, key, past, present, hasLease } of differences()) {
      if (++seen[kind] > limit) continue
      const pastValue = past && before.value(past)
      const presentValue = present && after.value(present)
      yield {
        key: keyText(key),
        change: kind,
        hasLease,
        isTerminating: kind === 'deleted' && present !== undefined,
        kubernetes: kubernetesObject(key, pastValue ?? presentValue, root) ?? null,
        ...(values && {
          values: { past: pastValue?.toString('base64') ?? null, present: presentValue?.toString('base64') ?? null },
        }),
      }
    }
  }
  return { v: 1, type: 'keys-diff', source, revision, counts, keys: listed() }
}

/** Yields one line of `KeysDiffJson`, in pieces. */
export async function* diffJson({ keys, ...others }: KeysDiff): AsyncGenerator<string> {
  let text = `${JSON.stringify(others).slice(0, -1)},"keys":[`
  let separator = ''
  for await (const difference of keys) {
    text += separator + JSON.stringify(difference)
    separator = ','
    if (text.length < 2 ** 16) continue
    yield text
    text = ''
  }
  yield `${text}]}\n`
}

export function diffText({ source, revision, counts, keys }: KeysDiffJson): string {
  const listed = changeKinds.flatMap((kind) => {
    const ofKind = keys.filter(({ change }) => change === kind)
    const rest = counts[kind] - ofKind.length
    return [...ofKind.flatMap(linesOf), ...(rest === 0 ? [] : [`${kind}  … and ${keysText(rest)} more (--limit)`])]
  })
  const sums = [...changeKinds, 'unchanged' as const].map((kind) => `${keysText(counts[kind])} ${kind}`)
  const leased = counts.leased === 0 ? '' : `; keys restore leaves out ${keysText(counts.leased)} with a lease`
  const heading = `then: ${pastSourceText(source)}\nnow:  revision ${revision}`
  const isEmpty = Object.values(counts).every((count) => count === 0)
  const total = isEmpty
    ? 'no such key exists, then or now: check the namespace or the prefix, in which * is no wildcard'
    : sums.join(', ') + leased
  return [heading, listed.join('\n'), total].filter((part) => part !== '').join('\n\n')
}

function linesOf({ key, change, hasLease, isTerminating, kubernetes, values }: DifferenceJson): string[] {
  const valueLines = (sign: string, value: string | null = null): string[] =>
    value === null
      ? []
      : valueText(Buffer.from(value, 'base64'))
          .split('\n')
          .map((line) => `  ${sign} ${line}`)
  const heading = `${change}  ${keyLabel(key, kubernetes)}${hasLease ? ' [lease]' : ''}${isTerminating ? ' [Terminating]' : ''}`
  return [heading, ...valueLines('-', values?.past), ...valueLines('+', values?.present)]
}
