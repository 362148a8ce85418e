/** Quotes a string as one word for a POSIX shell. */
export function quote(value: string): string {
  if (value.includes('\0')) throw new TypeError('a shell word cannot hold a NUL byte')
  return `'${value.replaceAll("'", `'\\''`)}'`
}

/** Leaves a plain word unquoted, for commands and files that a person reads. */
export function quoteIfNeeded(value: string): string {
  return /^[\w./:,@%+=-]+$/.test(value) ? value : quote(value)
}

/** Quotes a file name that the user gave, for a command to paste. The shell must still expand `~`. */
export function quoteFileName(file: string): string {
  return /^[\w./~-]+$/.test(file) ? file : quote(file)
}
