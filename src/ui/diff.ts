import { filesOf } from '#base/diff.ts'
import type { Colors } from './colors.ts'
import { clean, truncate, cleanLine } from './text.ts'
import { countText } from './units.ts'

/** Formats a unified diff: in colour, without control characters, and with at most `maxLines` lines. */
export function diffLines(diff: string, colors: Colors, maxLines = Infinity): string[] {
  const lines = clean(diff).trimEnd().split('\n')
  const shown = lines.slice(0, maxLines).map((line) => styled(truncate(line, maxLineWidth), colors))
  const rest = lines.length - shown.length
  return rest === 0 ? shown : [...shown, colors.dim(`… ${countText(rest, 'more line')}`)]
}

const maxLineWidth = 400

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
 * Returns a function that formats the diffs of several hosts, file by file. It remembers what it has shown, also across
 * calls: a repeated diff becomes "same as on HOST", and a similar one shows only the lines that differ.
 */
export function diffPrinter(colors: Colors, maxLines = Infinity): (hosts: readonly HostDiff[]) => string[] {
  const shownByPath = new Map<string, FileDiff[]>()

  /** `versions` has one group for each different diff of the file, with all hosts that get it. */
  function printFile(path: string, versions: readonly (readonly FileDiff[])[]): string[] {
    return versions.flatMap((group) => {
      const [first] = group
      if (first === undefined) return []
      const shownEarlier = shownByPath.get(path) ?? []
      const hosts = namesOf(group)
      const equal = shownEarlier.find(({ text }) => text === first.text)
      if (equal !== undefined) return [colors.dim(`${path} on ${hosts}: same as on ${cleanLine(equal.host)}`)]
      shownByPath.set(path, [...shownEarlier, first])
      for (const earlier of shownEarlier) {
        const extraLines = extraLinesIfSimilar(earlier.text, first.text)
        if (extraLines === undefined) continue
        const note = `${path} on ${hosts}: same as on ${cleanLine(earlier.host)}`
        return extraLines.length === 0
          ? [colors.dim(note)]
          : [colors.dim(`${note}, except for`), ...diffLines(extraLines.join('\n'), colors, maxLines)]
      }
      const rest = group.length === 1 ? [] : [colors.dim(`same on ${namesOf(group.slice(1))}`)]
      return [
        ...(versions.length === 1 ? [] : [colors.dim(`on ${cleanLine(first.host)}:`)]),
        ...diffLines(first.text, colors, maxLines),
        ...rest,
      ]
    })
  }

  return (hosts) => {
    const files = hosts.flatMap(({ host, diff = '' }) => filesOf(diff).map((text) => ({ host, text })))
    return [...Map.groupBy(files, ({ text }) => pathOf(text))].flatMap(([path, diffsOfFile]) =>
      printFile(path, [...Map.groupBy(diffsOfFile, ({ text }) => text).values()]),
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
 * Returns the changed lines that the diff `text` has and the diff `earlier` lacks. Returns undefined if the two are not
 * similar: more than half of the lines differ, or `earlier` changes a setting that `text` does not.
 */
function extraLinesIfSimilar(earlier: string, text: string): string[] | undefined {
  const earlierLines = changedLines(earlier)
  const ownLines = changedLines(text)
  const extraLines = ownLines.filter((line) => !earlierLines.includes(line))
  const replaced = new Set(extraLines.map(settingName))
  const lacksChanges = earlierLines.some((line) => !ownLines.includes(line) && !replaced.has(settingName(line)))
  return lacksChanges || extraLines.length * 2 > ownLines.length ? undefined : extraLines
}

/** Returns the setting that a changed line of an env file or a unit concerns, such as `+ETCD_NAME`. */
function settingName(line: string): string {
  return line.split('=', 1)[0] ?? ''
}

/** Ignores the context lines, which may differ. */
function changedLines(diff: string): string[] {
  return diff.split('\n').filter((line) => /^[+-]/.test(line) && !/^(---|\+\+\+) /.test(line))
}
