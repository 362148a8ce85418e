import { filesOf } from '#base/diff.ts'
import type { Colors } from './colors.ts'
import { clean, cut, cleanLine } from './text.ts'
import { countText } from './units.ts'

/** Formats a unified diff: in colour, without control characters, and with at most `maxLines` lines. */
export function diffLines(diff: string, colors: Colors, maxLines = Infinity): string[] {
  const lines = clean(diff).trimEnd().split('\n')
  const shown = lines.slice(0, maxLines).map((line) => styled(cut(line, 400), colors))
  const rest = lines.length - shown.length
  return rest === 0 ? shown : [...shown, colors.dim(`… ${countText(rest, 'more line')}`)]
}

function styled(line: string, colors: Colors): string {
  if (/^(\+\+\+|---|Index:|diff )/.test(line)) return colors.bold(line)
  if (line.startsWith('+')) return colors.green(line)
  if (line.startsWith('-')) return colors.red(line)
  if (line.startsWith('@@')) return colors.cyan(line)
  return line
}

interface HostDiff {
  host: string
  diff?: string | undefined
}

interface FileDiff {
  host: string
  text: string
}

/**
 * Prints the diffs of the files that a change modifies. If several hosts get the same diff, it is shown only once, also
 * across calls. For a similar diff, only the different lines are shown.
 */
export function diffPrinter(colors: Colors, maxLines = Infinity): (hosts: readonly HostDiff[]) => string[] {
  const shown = new Map<string, FileDiff[]>()

  function printFile(path: string, versions: readonly (readonly FileDiff[])[]): string[] {
    return versions.flatMap((same) => {
      const [first] = same
      if (first === undefined) return []
      const before = shown.get(path) ?? []
      const hosts = namesOf(same)
      const equal = before.find(({ text }) => text === first.text)
      if (equal !== undefined) return [colors.dim(`${path} on ${hosts}: same as on ${cleanLine(equal.host)}`)]
      shown.set(path, [...before, first])
      for (const model of before) {
        const own = ownLines(model.text, first.text)
        if (own === undefined) continue
        const note = `${path} on ${hosts}: same as on ${cleanLine(model.host)}`
        return own.length === 0
          ? [colors.dim(note)]
          : [colors.dim(`${note}, except for`), ...diffLines(own.join('\n'), colors, maxLines)]
      }
      const rest = same.length === 1 ? [] : [colors.dim(`same on ${namesOf(same.slice(1))}`)]
      return [
        ...(versions.length === 1 ? [] : [colors.dim(`on ${cleanLine(first.host)}:`)]),
        ...diffLines(first.text, colors, maxLines),
        ...rest,
      ]
    })
  }

  return (hosts) => {
    const files = hosts.flatMap(({ host, diff = '' }) => filesOf(diff).map((text) => ({ host, text })))
    return [...Map.groupBy(files, ({ text }) => pathOf(text))].flatMap(([path, same]) =>
      printFile(path, [...Map.groupBy(same, ({ text }) => text).values()]),
    )
  }
}

function namesOf(files: readonly FileDiff[]): string {
  return cleanLine(files.map(({ host }) => host).join(', '))
}

function pathOf(text: string): string {
  return cleanLine(/^\+\+\+ ([^\t\n]*)/m.exec(text)?.[1] ?? '')
}

/**
 * Returns the changes of `text` that `model` does not have. Returns undefined if there are too many, or if changes of
 * `model` are missing.
 */
function ownLines(model: string, text: string): string[] | undefined {
  const [before, after] = [changedLines(model), changedLines(text)]
  const own = after.filter((line) => !before.includes(line))
  const replaced = new Set(own.map(subject))
  const isWithout = before.some((line) => !after.includes(line) && !replaced.has(subject(line)))
  return isWithout || own.length * 2 > after.length ? undefined : own
}

/** Returns the setting that a changed line of an env file or a unit concerns, such as `+ETCD_NAME`. */
function subject(line: string): string {
  return line.split('=', 1)[0] ?? ''
}

/** Ignores the context lines, which may differ. */
function changedLines(diff: string): string[] {
  return diff.split('\n').filter((line) => /^[+-]/.test(line) && !/^(---|\+\+\+) /.test(line))
}
