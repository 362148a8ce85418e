import { ownVersion } from '#base/own-version.ts'

/** The etcd-deploy that wrote a file. Two builds can share a version, so the revision decides which is newer. */
export interface Writer {
  version: string
  revision: number
}

/**
 * Add 1 for each change of the files on hosts. Then an older etcd-deploy asks before it replaces the files of a newer
 * one. Files of revision 1 do not contain their revision.
 */
const revision = 11

/** The etcd-deploy that runs now. */
export const thisWriter: Writer = { version: ownVersion(), revision }

/**
 * Adds a line with the writer to a text. That line alone is no drift: if nothing else differs, the text on the host
 * stays, and still names the etcd-deploy that changed it last. Only the line of a newer revision is replaced, with the
 * user's consent, as each later run would ask for it again.
 */
export function namingWriter(before: string | undefined, textBy: (writerLine: string) => string): string {
  const own = lineFor(thisWriter)
  if (before === undefined) return textBy(own)
  const writer = writerOf(before)
  const kept = writer === undefined ? textBy(own).replace(`${own}\n`, '') : textBy(lineFor(writer))
  return kept === before && (writer?.revision ?? 1) <= revision ? kept : textBy(own)
}

export function writerOf(text: string): Writer | undefined {
  const [, version, digits] = /^# Written by etcd-deploy (\S+), revision (\d+)\.$/m.exec(text) ?? []
  return version === undefined ? undefined : { version, revision: Number(digits) }
}

function lineFor(writer: Writer): string {
  return `# Written by etcd-deploy ${writer.version}, revision ${writer.revision}.`
}
