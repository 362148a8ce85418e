/** A setting in the [Service] section of a unit or drop-in. */
export interface UnitLine {
  key: string
  value: string
}

/** Reads a unit file or drop-in as systemd does: comments are skipped, and a backslash continues a line. */
export function serviceLines(text: string): UnitLine[] {
  const lines: UnitLine[] = []
  let section = ''
  let continued = ''
  // The empty line ends a last line that has a backslash.
  for (const line of [...text.replace(/^\uFEFF/, '').split(/\r\n|\n\r|[\r\n]/), '']) {
    if (/^\s*[#;]/.test(line)) continue
    const logicalLine = continued + line
    continued = ''
    if (line.replaceAll('\\\\', '').endsWith('\\')) {
      continued = `${logicalLine.slice(0, -1)} `
      continue
    }
    const header = /^\s*\[(.*)\]\s*$/.exec(logicalLine)?.[1]
    if (header !== undefined) section = header
    const [, key, value = ''] = /^\s*([A-Za-z][A-Za-z0-9]*)\s*=\s*(.*?)\s*$/.exec(logicalLine) ?? []
    if (section === 'Service' && key !== undefined) lines.push({ key, value })
  }
  return lines
}

/** Whether a line names a unit or a mount that the service waits for. Such lines belong in the section [Unit]. */
export function isDependency(line: string): boolean {
  return /^(After|Wants|Requires|Requisite|BindsTo|PartOf|(Requires|Wants)MountsFor|(Condition|Assert)PathIsMountPoint)=/.test(
    line,
  )
}

/** Splits a value into words as systemd does, with its quotes and escapes. */
export function unitWords(value: string): string[] {
  const words = value.match(/(?:"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\\.|[^\s"'\\])+/g) ?? []
  return words.map((word) =>
    word.replaceAll(
      /"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|\\(.)/g,
      (_, double?: string, single?: string, escaped?: string) =>
        (double ?? single ?? escaped ?? '').replaceAll(/\\(.)/g, '$1'),
    ),
  )
}

/** `A=1 "B=two words"`: variables and their values. */
export function variablesOf(value: string): [string, string][] {
  return unitWords(value).flatMap((word): [string, string][] => {
    const at = word.indexOf('=')
    return at > 0 ? [[word.slice(0, at), word.slice(at + 1)]] : []
  })
}
