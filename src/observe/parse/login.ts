/** How a probe has logged in with a password. `sha256` is that of the file with the accepted one. */
export type ObservedLogin = { kind: 'accepted'; sha256: string } | { kind: 'missing' | 'wrong' }

/**
 * Parses the line that `report_login` in use-member.sh prints. Returns undefined if etcd has not asked for a user, or
 * has not answered the login.
 */
export function loginIn(stdout: string): ObservedLogin | undefined {
  const [, kind, sha256 = ''] = /^#@ login (accepted|missing|wrong) ?(\w*)$/m.exec(stdout) ?? []
  if (kind === 'accepted') return { kind, sha256 }
  return kind === 'missing' || kind === 'wrong' ? { kind } : undefined
}

/**
 * Whether etcd has rejected a read for lack of a login. etcd checks the user last, so the member could serve the read.
 */
export function wantsUser(answer: string): boolean {
  return /user name is empty|(?:etcdserver|auth): permission denied/.test(answer) && !answer.includes('corrupt cluster')
}
