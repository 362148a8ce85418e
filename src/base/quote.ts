/** Quotes a string as one word for a POSIX shell. */
export function quote(value: string): string {
  if (value.includes('\0')) throw new TypeError('a shell word cannot hold a NUL byte')
  return `'${value.replaceAll("'", `'\\''`)}'`
}
