import { suggest } from '#base/suggest.ts'
import { memberList } from '#observe/members.ts'
import { snapshotNote, type FindNeeded } from '#session/operation/for-edit.ts'
import { beginOperation } from '#session/operation/record.ts'
import { isHttps } from './tls-stages.ts'

/** The `tls enable` that an edit of `tls.mode` needs, if the members still use http between them. */
export const neededTls: FindNeeded = ({ cluster: { tls } }, observed) => {
  const usesHttp = memberList(observed)?.some(({ peerUrls }) => !peerUrls.every(isHttps)) === true
  if (tls.mode === 'off' || !usesHttp) return []
  const record = beginOperation({ name: 'tls enable', args: { mode: tls.mode }, finish: suggest`tls enable` })
  return [{ record, notes: [snapshotNote, 'it pauses before it closes http, so that you can switch the clients'] }]
}
