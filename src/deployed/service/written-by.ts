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
const revision = 9

/** The etcd-deploy that runs now. */
export const thisWriter: Writer = { version: ownVersion(), revision }

/**
 * Adds a line with the writer to a text. If nothing else has changed, the text on the host stays the same and still
 * names the etcd-deploy that changed it last.
 */
export function namingWriter(before: string | undefined, textBy: (writerLine: string) => string): string {
  const writer = before === undefined ? undefined : writerOf(before)
  const kept = writer?.revision === revision ? textBy(lineFor(writer)) : undefined
  return kept !== undefined && kept === before ? kept : textBy(lineFor(thisWriter))
}

export function writerOf(text: string): Writer | undefined {
  const [, version, digits] = /^# Written by etcd-deploy (\S+), revision (\d+)\.$/m.exec(text) ?? []
  return version === undefined ? undefined : { version, revision: Number(digits) }
}

function lineFor(writer: Writer): string {
  return `# Written by etcd-deploy ${writer.version}, revision ${writer.revision}.`
}
