import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import { loginLayoutOf } from '#deployed/login/layout.ts'
import { bytesContent } from '#desired/file.ts'
import type { EtcdChange, EtcdStep } from '#desired/state.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { withOtherPassword } from '#observe/login.ts'
import { memberArguments } from '#observe/members.ts'
import type { ThrowawayRoot } from '#pki/throwaway-root.ts'
import { hostChange } from '../host-change.ts'
import { memberState } from '../scripts/startup-failure.ts'

/** Sets root's current password after a restore, as the snapshot has an earlier one, which may be forgotten. */
export const resetRootPassword: EtcdStep = {
  name: 'password of root',
  // Begin only after all earlier changes have succeeded on all hosts.
  barrier: true,
  next: ({ cluster, throwawayRoot }, observed) => {
    // Root's password is part of the replicated data, so it is reset through one member.
    const node = withOtherPassword(cluster, observed)
    if (throwawayRoot === undefined || node === undefined) return []
    return [passwordReset(cluster, node, throwawayRoot, 'the restored data has another one')]
  },
}

/**
 * Sets the password of etcd's root user to the one that is stored on the host. The member restarts twice.
 * `throwawayRoot` is a temporary certificate with which the script logs in as root without the old password.
 */
export function passwordReset(cluster: Cluster, node: Node, throwawayRoot: ThrowawayRoot, why: string): EtcdChange {
  const { user, group } = cluster.service
  const { password } = loginLayoutOf(cluster)
  const folder = folderOf(cluster)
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
  return hostChange(node.name, {
    what,
    why,
    script: { text: reset, args, files },
    timeoutMs: 2 * node.timeouts.startMs + 180_000,
    stateOf: memberState,
    explain: ({ stderr }) => ({
      host: node.name,
      code: 'root-password-wrong',
      message: 'the password of root could not be replaced',
      tried: what,
      answered: stderr.trim(),
      next: [
        'run the same command again; it also works with the password that the data has, in auth.root.password',
        "if root was created with --no-password, it needs a certificate: tls: { mode: 'mutual' }",
      ],
    }),
    after: ({ etcd, files: hostFiles }) => ({
      etcd: etcd && { ...etcd, login: { kind: 'accepted', sha256: hostFiles.get(password)?.sha256 ?? '' } },
    }),
  })
}

/** Does nothing unless an interrupted `passwordReset` has stopped this member. */
export function startAfterReset(cluster: Cluster, node: Node): EtcdChange {
  return hostChange(node.name, {
    what: 'start the member, if an interrupted run has stopped it',
    why: 'it does not serve',
    script: { text: start, args: [folderOf(cluster), ...memberArguments(cluster, node)] },
    timeoutMs: node.timeouts.startMs + 180_000,
    stateOf: memberState,
    after: () => ({}),
  })
}

function folderOf({ service }: Cluster): string {
  return `/run/${service.name}-password-reset`
}

const start = shellFile(import.meta.url, '../start-after-reset.sh')
const reset = shellFile(import.meta.url, './reset-root-password.sh')
