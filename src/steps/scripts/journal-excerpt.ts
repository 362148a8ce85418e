const maxLines = 8

/**
 * Shortens the journal of a failed start for its error. The last line that shows the recognised cause is sufficient.
 * Otherwise the last warnings and errors follow, and the properties of the unit.
 */
export function journalExcerpt(journal: string, properties: string, showsCause: (line: string) => boolean): string {
  const lines = journal.trimEnd().split('\n')
  const cause = lines.findLast(showsCause)
  if (cause !== undefined) return withoutMetadata(cause)
  // The cause is between the settings that etcd logs at its start and the stack trace of a panic.
  const relevant = lines.filter((line) => !line.includes('"level":"info"') && !isOfTrace.test(line))
  const shortened = (relevant.length > 0 ? relevant : lines).map(withoutMetadata)
  // Each restart of the unit logs the same lines again.
  const distinct = shortened.filter((line, index) => shortened.lastIndexOf(line) === index)
  return [...distinct.slice(-maxLines), properties.trim().replaceAll('\n', ' ')].join('\n')
}

/** Matches lines of a stack trace: `goroutine 1 [running]:`, `main.main()`, a tab and a file name. */
const isOfTrace = /^(\t|goroutine \d+ \[|created by |[\w./*()-]+\(.*\)$|$)/

/** Converts a JSON line of etcd to `message: key=value`. It may be cut off, so `JSON.parse` cannot read it. */
function withoutMetadata(line: string): string {
  const [, message, rest = ''] = /^\{"level":.*?"msg":"((?:[^"\\]|\\.)*)"(.*)$/.exec(line) ?? []
  if (message === undefined) return line
  const fields = rest
    .replace(/,"stacktrace":.*|\}$/, '')
    .replaceAll(/,"([\w-]+)":/g, ' $1=')
    .trim()
  return (fields === '' ? message : `${message}: ${fields}`).replaceAll('\\"', '"')
}
