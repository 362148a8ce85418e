import { readFileSync } from 'node:fs'

/**
 * Reads a shell script beside the module `importer` (its `import.meta.url`). It replaces `. ./FILE.sh` lines with the
 * text of these files, and removes the comment at the top of each file and all shellcheck directives. bundle.ts
 * replaces calls of this function with the text.
 */
export function shellFile(importer: string, path: string): string {
  const file = new URL(path, importer)
  return readFileSync(file, 'utf8')
    .replace(/^(?:#.*\n)+/, '')
    .replaceAll(/^ *# shellcheck .*\n/gm, '')
    .replaceAll(
      /^( *)\. (\.\S+\.sh)\n/gm,
      (_, indent: string, sourced: string) => indent + shellFile(file.href, sourced),
    )
}
