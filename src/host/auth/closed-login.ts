import { DeployError } from '#base/errors.ts'

/**
 * Returns the error if sshd closes the connection after the key exchange without a refusal. PAM does so for a blocked
 * account, and sends its reason, if any, before.
 */
export function closedLogin(name: string, where: string, user: string, answered: string): DeployError {
  const hasExpired = /account has expired/i.test(answered)
  return new DeployError({
    host: name,
    code: 'ssh-account-blocked',
    message: hasExpired ? `the account ${user} has expired` : `sshd closed the connection during the login of ${user}`,
    tried: `SSH to ${where.replace(/,$/, '')}`,
    answered: answered === '' ? 'the connection was closed' : answered,
    next: hasExpired
      ? `to extend it, on the host, as root: chage -E -1 ${user}`
      : `see on the host, as root, whether logins are blocked (ls /etc/nologin; chage -l ${user}), and sshd’s log`,
  })
}
