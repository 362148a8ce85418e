import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { loginLayoutOf } from '#deployed/login/layout.ts'
import { bytesContent } from '#desired/file.ts'
import { acceptedPassword, needsNoPassword, takesCertificateLogin } from '#observe/login.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { oldRootRefusal } from './old-password.ts'
import { declaredPassword, passwordOnHost, type PasswordFile, type PasswordSources } from './passwords.ts'

export type LoginSources = PasswordSources & Pick<Session, 'emit' | 'answered' | 'state'>

/**
 * Each host stores the password of etcd's user root in a file, with which backups and scripts log in. Returns a
 * function that finds the content for that file: the password that etcd accepts, which may still differ from the
 * inventory's. The function returns undefined if the hosts have that password already, so a run is not blocked if the
 * controller cannot read the password.
 */
export function desiredPassword(sources: LoginSources): (observed: ObservedState) => Promise<PasswordFile | undefined> {
  const { password: path } = loginLayoutOf(sources.cluster)
  let declared: Promise<PasswordFile | DeployError> | undefined
  const borrowed = new Map<string, PasswordFile | undefined>()

  /** Reads the password file from a host that has the right one. Each content is read only once. */
  async function borrow(host: string, sha256: string): Promise<PasswordFile | undefined> {
    if (!borrowed.has(sha256)) borrowed.set(sha256, await passwordOnHost(sources, host))
    return borrowed.get(sha256)
  }

  return async (observed) => {
    // Passwords are compared by the checksums of their files.
    const acceptedSha256 = acceptedPassword(observed)
    const hostFiles = reachedHosts(observed).map(([host, hostState]) => ({
      host,
      sha256: hostState.files.get(path)?.sha256,
    }))
    // Until etcd has accepted a password, any file counts as valid.
    const hasValidFile = ({ sha256 }: (typeof hostFiles)[number]): boolean =>
      sha256 !== undefined && sha256 === (acceptedSha256 ?? sha256)
    // While etcd needs no password, nothing has tested the hosts' files, so the inventory's password takes precedence.
    if (hostFiles.every(hasValidFile) && !needsNoPassword(observed)) return undefined
    const declaredFile = await (declared ??= declaredPassword(sources))
    // The inventory's password, or the error that says why it cannot be used. If etcd has accepted no password yet, the
    // one installed now may become root's. So refuse an old one that another administrator has replaced.
    const ofInventory = (acceptedSha256 === undefined ? await oldRootRefusal(sources) : undefined) ?? declaredFile
    if (
      !(ofInventory instanceof DeployError) &&
      (acceptedSha256 === undefined || checksum(ofInventory) === acceptedSha256)
    )
      return ofInventory
    // The inventory's password is unavailable, or etcd has another one. So use the file that the hosts have.
    if (hostFiles.every(hasValidFile)) return undefined
    // A missing password is fatal if the run is about to turn off the login by certificate.
    if (
      ofInventory instanceof DeployError &&
      reachedHosts(observed).every(([, hostState]) => takesCertificateLogin(hostState))
    )
      throw ofInventory
    const { host, sha256 } = hostFiles.find(hasValidFile) ?? {}
    const borrowedFile = host === undefined || sha256 === undefined ? undefined : await borrow(host, sha256)
    if (borrowedFile === undefined && ofInventory instanceof DeployError)
      sources.emit({
        type: 'warning',
        message: `the hosts did not get the password of root, without which backups cannot log in: ${ofInventory.message}`,
        next: [...ofInventory.next, `then install it: ${suggest`up`}`],
      })
    return borrowedFile
  }
}

function checksum(file: PasswordFile): string {
  return bytesContent(file.reveal()).sha256
}
