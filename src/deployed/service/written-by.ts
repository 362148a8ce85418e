import { ownVersion } from '#base/own-version.ts'

/** The etcd-deploy that wrote a file. Two builds can share a version, so the revision decides which is newer. */
export interface WriterVersion {
  version: string
  revision: number
}

/**
 * Add 1 for each change of the files on hosts. Then an older etcd-deploy asks before it replaces the files of a newer
 * one. Files of revision 1 do not contain their revision.
 */
const revision = 19

/** The etcd-deploy that runs now. */
export const thisWriter: WriterVersion = { version: ownVersion(), revision }

/**
 * Adds a line that names this etcd-deploy to the text of a file. A difference in that line alone is no drift, so the
 * host's text is then kept. The exception is a line of a newer revision, which is replaced once the user has agreed:
 * otherwise each later run would ask again.
 */
export function namingWriter(before: string | undefined, textBy: (writerLine: string) => string): string {
  const currentLine = lineFor(thisWriter)
  if (before === undefined) return textBy(currentLine)
  const writer = writerOf(before)
  const kept = writer === undefined ? textBy(currentLine).replace(`${currentLine}\n`, '') : textBy(lineFor(writer))
  return kept === before && (writer?.revision ?? 1) <= revision ? kept : textBy(currentLine)
}

export function writerOf(text: string): WriterVersion | undefined {
  const [, version, digits] = /^# Written by etcd-deploy (\S+), revision (\d+)\.$/m.exec(text) ?? []
  return version === undefined ? undefined : { version, revision: Number(digits) }
}

function lineFor(writer: WriterVersion): string {
  return `# Written by etcd-deploy ${writer.version}, revision ${writer.revision}.`
}
