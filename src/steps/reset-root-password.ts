import { shellFile } from '../base/shell-file.ts'
import { bytesContent } from '../desired/file.ts'
import type { EtcdStep } from '../desired/state.ts'
import { layoutOf } from '../etcd/layout.ts'
import { loginLayoutOf } from '../etcd/login/layout.ts'
import { withOtherPassword } from '../observe/login.ts'
import { memberArguments } from '../observe/members.ts'
import { hostChange } from './host-change.ts'
import { memberState } from './scripts/startup-failure.ts'

/** A snapshot has the password that root had at its time, which may be forgotten. Sets the present one after a restore. */
export const resetRootPassword: EtcdStep = {
  name: 'password of root',
  barrier: true,
  next: ({ cluster, throwawayRoot }, observed) => {
    const node = withOtherPassword(cluster, observed)
    if (throwawayRoot === undefined || node === undefined) return []
    const { name, user, group } = cluster.service
    const { password } = loginLayoutOf(cluster)
    const folder = `/run/${name}-password-reset`
    const texts = {
      'ca.crt': throwawayRoot.ca,
      'root.crt': throwawayRoot.certificate,
      'root.key': throwawayRoot.key.reveal(),
    }
    const files = Object.entries(texts).map(([file, text]) => {
      return { path: `${folder}/${file}`, mode: 0o640, owner: 'root', group, content: bytesContent(Buffer.from(text)) }
    })
    const args = [folder, layoutOf(cluster).etcd, user, group, password, ...memberArguments(cluster, node)]
    const what = 'set the present password of root'
    return [
      hostChange(node.name, {
        what,
        why: 'the restored data has another one',
        script: { text: reset, args, files },
        timeoutMs: 2 * node.timeouts.startMs + 180_000,
        stateOf: memberState,
        explain: ({ stderr }) => ({
          host: node.name,
          code: 'root-password-wrong',
          message: 'the data is restored, but the password of root in it could not be replaced',
          tried: what,
          answered: stderr.trim(),
          next: [
            'set auth.root.password to the password at the time of the snapshot, then run the same command again',
            "if root had no password then, it needs a certificate: tls: { mode: 'mutual' }",
          ],
        }),
        after: ({ etcd, files: kept }) => ({
          etcd: etcd && { ...etcd, login: { kind: 'accepted', sha256: kept.get(password)?.sha256 ?? '' } },
        }),
      }),
    ]
  },
}

const reset = shellFile(import.meta.url, './reset-root-password.sh')
