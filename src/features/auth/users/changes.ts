import { randomBytes } from 'node:crypto'

import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { bytesContent } from '#desired/file.ts'
import type { Change } from '#engine/playbook.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { Script } from '#host/host.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import type { AuthDifference, PasswordChange } from './differences.ts'

/**
 * Turns differences into changes that the host of one member sends to etcd. `isOn`: authentication is on before them.
 * `onOtherPassword` is called if a password that was only to be checked turns out to differ.
 */
export function changesOf(
  cluster: Cluster,
  node: Node,
  differences: readonly AuthDifference[],
  { isOn }: { isOn: boolean },
  onOtherPassword?: (difference: AuthDifference) => void,
): Change<unknown>[] {
  const access = memberAccess(cluster, node)
  const host = node.name
  return differences.map((difference) => {
    const { what, why } = difference
    const { args = [], ...script } =
      'args' in difference ? { text: request, args: difference.args } : passwordScript(cluster, difference, isOn)
    return {
      host,
      what,
      why,
      script: { ...script, args: [...access, ...args] },
      timeoutMs: 120_000,
      predict: (before) => before,
      stateOf(line) {
        if (line === 'differs' && difference.kind === 'password-check') onOtherPassword?.(difference)
        return undefined
      },
      explain: ({ code, stderr }) => ({
        ...scriptFailure(host, what, { code, stderr: stderr.trim().split('\n').at(-1) ?? '' }),
        next:
          code === rootTakesNoPassword
            ? `if root was created with --no-password, it must be created again: ${suggest`auth disable`}, then ${suggest`auth enable`}`
            : `check the cluster with ${suggest`status`}, then run the same command again to resume`,
      }),
    }
  })
}

const request = shellFile(import.meta.url, './request.sh')
const setPassword = shellFile(import.meta.url, './set-password.sh')
/** The exit code of set-password.sh if root cannot log in with its new password. */
const rootTakesNoPassword = 75

/**
 * Sends the password as a file, because sudo may record a script. The file is kept in memory, beside the lock, until
 * the script has read it.
 */
function passwordScript(cluster: Cluster, { kind, user, secret, roles }: PasswordChange, isOn: boolean): Script {
  const change = isOn ? 'on' : 'off'
  const mode = kind === 'new-user' ? 'add' : change
  if (secret === undefined) return { text: setPassword, args: [mode, '', user, ...roles] }
  const path = `${layoutOf(cluster).lockDir}/new-password`
  // Add a random second line. The script contains the file's checksum, which would otherwise be an unsalted hash of the
  // password.
  const content = bytesContent(Buffer.from(`${secret.reveal()}\n${randomBytes(16).toString('hex')}\n`))
  const file = { path, content, mode: 0o600, owner: 'root', group: 'root' }
  return { text: setPassword, args: [mode, path, user, ...roles], files: [file] }
}
