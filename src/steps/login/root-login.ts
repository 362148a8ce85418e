import { shellFile } from '#base/shell-file.ts'
import { loginLayoutOf, needsPassword } from '#deployed/login/layout.ts'
import { loginProgram } from '#deployed/login/program.ts'
import { bytesContent, differing, putFiles, textFile, type DesiredFile } from '#desired/file.ts'
import type { DesiredState, EtcdChange, EtcdStep } from '#desired/state.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { isUnconverted } from '#observe/foreign/as-found.ts'
import { acceptedPassword, needsNoPassword, takesCertificateLogin } from '#observe/login.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { hostChange, without, type HostChange } from '../host-change.ts'

/**
 * With authentication, scripts on a host log in as etcd's user root: by certificate if possible, otherwise by password.
 * This step installs that password and the program that logs in with it, and removes both once no member needs them.
 */
export const rootLogin: EtcdStep = {
  name: 'login of root',
  next: (desired, observed) =>
    reachedHosts(observed).flatMap(([host, hostState]) =>
      desired.members.has(host) && !isUnconverted(desired.cluster, hostState)
        ? loginChanges(desired, observed, host, hostState)
        : [],
    ),
}

function loginChanges(
  desired: DesiredState,
  observed: ObservedState,
  host: NodeName,
  hostState: ReachedHost,
): EtcdChange[] {
  const { cluster } = desired
  if (!needsPassword(cluster)) {
    const removal = loginRemoval(cluster, hostState)
    // The inventory needs no password any more, but it stays until the running members need none either.
    return removal !== undefined && needsNoPassword(observed) ? [hostChange(host, removal)] : []
  }
  const layout = loginLayoutOf(cluster)
  const program = textFile(layout.program, loginProgram(cluster), { mode: 0o700, ...root })
  const desiredPassword = passwordFile(desired, observed, hostState)
  // `shows: 'binary'` keeps the program's text out of the printed diff.
  const files = differing(hostState, [{ ...program, shows: 'binary' }, ...desiredPassword])
  if (files.length === 0) return []
  const changedPassword = files.find(({ path }) => path === layout.password)
  const isReplaced =
    changedPassword !== undefined && changedPassword.content.sha256 !== hostState.files.get(layout.password)?.sha256
  // Keep a replaced password in the file `previous`, because root still has that password in older backups.
  const script = { text: install, args: [layout.dir, ...(isReplaced ? [layout.password, layout.previous] : [])], files }
  const installChange = { ...putFiles(observed, host, 'install the login of root', files), script }
  const node = desired.members.get(host)?.node
  // When a cluster changes from the login by certificate to the login by password, the password must be set in etcd
  // while the certificate still logs in. In all other cases, installing the files is enough. The program is installed
  // last, so a host that has it is past that point.
  if (
    node === undefined ||
    hostState.files.has(layout.program) ||
    !takesCertificateLogin(hostState) ||
    !needsNoPassword(observed)
  )
    return [installChange]
  const setPasswordChange = {
    ...putFiles(observed, host, 'set the password of root', desiredPassword),
    why: 'the certificate will no longer be a login',
    script: {
      text: setPassword,
      args: [layout.dir, layout.password, ...memberAccess(cluster, node)],
      files: desiredPassword,
    },
  }
  // `setPasswordChange` installs the password, so the second change must not keep that file as the previous one.
  return desiredPassword.length === 0
    ? [installChange]
    : [setPasswordChange, { ...installChange, script: { ...script, args: [layout.dir] } }]
}

/** Returns the change that removes root's password and the login program from a host, if it has them. */
export function loginRemoval(cluster: Cluster, hostState: ReachedHost): HostChange | undefined {
  const { dir, program, password } = loginLayoutOf(cluster)
  if (!hostState.files.has(program) && !hostState.files.has(password)) return undefined
  return {
    what: 'remove the password of root',
    why: 'the host no longer needs it',
    script: {
      text: 'rm -f -- "$2" "$2.previous" "$3"; rmdir -- "$1" 2>/dev/null || :',
      args: [dir, password, program],
    },
    timeoutMs: 30_000,
    after: (current) => ({ files: without(current, [program, password]) }),
  }
}

const root = { owner: 'root', group: 'root' }

/**
 * Returns the password file to install, if any. An existing file is replaced only if etcd accepts the new password, or
 * needs none: while no member answers, the host's password may be the only one that works.
 */
function passwordFile(
  { cluster, rootPassword }: DesiredState,
  observed: ObservedState,
  hostState: ReachedHost,
): DesiredFile[] {
  if (rootPassword === undefined) return []
  const path = loginLayoutOf(cluster).password
  const content = bytesContent(rootPassword.reveal())
  const mayInstall =
    !hostState.files.has(path) || acceptedPassword(observed) === content.sha256 || needsNoPassword(observed)
  return mayInstall ? [{ path, mode: 0o600, ...root, shows: 'secret', content }] : []
}

const install = shellFile(import.meta.url, './install-login.sh')

const setPassword = shellFile(import.meta.url, './set-root-password.sh')
