import { shellFile } from '#base/shell-file.ts'
import { loginLayoutOf, needsPassword } from '#deployed/login/layout.ts'
import { loginProgram } from '#deployed/login/program.ts'
import { bytesContent, differing, putFiles, textFile, type DesiredFile } from '#desired/file.ts'
import type { DesiredState, EtcdChange, EtcdStep } from '#desired/state.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { isUntouched } from '#observe/foreign/as-found.ts'
import { acceptedPassword, isOpen, takesCertificateLogin } from '#observe/login.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { hostChange, without, type HostChange } from '../host-change.ts'

/** Installs the password of root and the program that logs in with it. Removes both once no member needs them. */
export const rootLogin: EtcdStep = {
  name: 'login of root',
  next: (desired, observed) =>
    reachedHosts(observed).flatMap(([host, on]) =>
      desired.members.has(host) && !isUntouched(desired.cluster, on) ? loginChanges(desired, observed, host, on) : [],
    ),
}

function loginChanges(desired: DesiredState, observed: ObservedState, host: NodeName, on: ReachedHost): EtcdChange[] {
  const { cluster } = desired
  if (!needsPassword(cluster)) {
    const removal = loginRemoval(cluster, on)
    return removal !== undefined && isOpen(observed) ? [hostChange(host, removal)] : []
  }
  const at = loginLayoutOf(cluster)
  const program = textFile(at.program, loginProgram(cluster), { mode: 0o700, ...root })
  const desiredPassword = passwordFile(desired, observed, on)
  const files = differing(on, [{ ...program, shows: 'binary' }, ...desiredPassword])
  if (files.length === 0) return []
  const password = files.find(({ path }) => path === at.password)
  const isReplaced = password !== undefined && password.content.sha256 !== on.files.get(at.password)?.sha256
  const script = { text: install, args: [at.dir, ...(isReplaced ? [at.password, at.previous] : [])], files }
  const installing = { ...putFiles(observed, host, 'install the login of root', files), script }
  const node = desired.members.get(host)?.node
  // The program is installed last, so without it the password may not be set yet.
  if (node === undefined || on.files.has(at.program) || !takesCertificateLogin(on) || !isOpen(observed))
    return [installing]
  const setting = {
    ...putFiles(observed, host, 'set the password of root', desiredPassword),
    why: 'the certificate will no longer be a login',
    script: { text: setPassword, args: [at.dir, at.password, ...memberAccess(cluster, node)], files: desiredPassword },
  }
  return desiredPassword.length === 0
    ? [installing]
    : [setting, { ...installing, script: { ...script, args: [at.dir] } }]
}

export function loginRemoval(cluster: Cluster, on: ReachedHost): HostChange | undefined {
  const { dir, program, password } = loginLayoutOf(cluster)
  if (!on.files.has(program)) return undefined
  return {
    what: 'remove the password of root',
    why: 'the host no longer needs it',
    script: {
      text: 'rm -f -- "$2" "$2.previous" "$3"; rmdir -- "$1" 2>/dev/null || :',
      args: [dir, password, program],
    },
    timeoutMs: 30_000,
    after: (now) => ({ files: without(now, [program, password]) }),
  }
}

const root = { owner: 'root', group: 'root' }

/** While no member answers, the host's password may be the only one that works, so it stays. */
function passwordFile(
  { cluster, rootPassword }: DesiredState,
  observed: ObservedState,
  on: ReachedHost,
): DesiredFile[] {
  if (rootPassword === undefined) return []
  const path = loginLayoutOf(cluster).password
  const content = bytesContent(rootPassword.reveal())
  const mayInstall = !on.files.has(path) || acceptedPassword(observed) === content.sha256 || isOpen(observed)
  return mayInstall ? [{ path, mode: 0o600, ...root, shows: 'secret', content }] : []
}

const install = shellFile(import.meta.url, './install-login.sh')

const setPassword = shellFile(import.meta.url, './set-root-password.sh')
