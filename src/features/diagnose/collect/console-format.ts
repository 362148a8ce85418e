/** Rewrites a line of etcd's log format `console` as the format `json` has it. Returns any other line unchanged. */
export function consoleAsJson(line: string): string {
  const [, ts, level, msg, fields] = columns.exec(line) ?? []
  if (msg === undefined) return line
  const start = JSON.stringify({ level, ts, msg })
  // The host truncates long lines, so the fields cannot be parsed as JSON. Remove the spaces outside their strings.
  return fields === undefined ? start : `${start.slice(0, -1)},${fields.replaceAll(/("(?:[^"\\]|\\.)*"?)| /g, '$1')}`
}

/** The time, the level, the logger and the caller if there are any, the message, and the fields. */
const columns = /^(\d{4}-\S+)\t([a-z]+)\t(?:(?:\S+\t)?\S+\.go:\d+\t)?([^\t]*)(?:\t\{(.*))?/
