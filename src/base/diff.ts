/** Splits a diff of several files. */
export function filesOf(diff: string): string[] {
  return diff.split(/^(?=--- .*\n\+\+\+ )/m).filter((text) => text !== '')
}

/** Removes new files from a diff, as they have no difference to show. Returns undefined if nothing is left. */
export function withoutNewFiles(diff: string | undefined): string | undefined {
  const files = filesOf(diff ?? '')
  return files.filter((file) => !file.startsWith('--- /dev/null')).join('') || undefined
}

/** Keeps only the names of the files and the changed lines. */
export function withoutContext(diff: string): string {
  return diff.replaceAll(/^(?: |@@).*\n?/gm, '')
}
