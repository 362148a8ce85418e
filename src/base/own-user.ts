import { homedir, hostname, userInfo } from 'node:os'

/** The user who runs etcd-deploy. A container may run with a user ID that has no name. */
export function ownUser(): { username: string; uid: number; homedir: string } {
  try {
    return userInfo()
  } catch {
    const uid = process.getuid?.() ?? -1
    return { username: process.env['USER'] ?? String(uid), uid, homedir: homedir() }
  }
}

/** `ana@laptop`, for locks and operation records. Other controllers accept only these characters from a host. */
export function administratorAtHost(): string {
  return `${administrator()}@${hostname()}`.replaceAll(/^\W|[^\w.@-]/g, '_').slice(0, 200)
}

/** The person behind this run, for records: not the account of a CI runner, and not root after sudo. */
export function administrator(env: NodeJS.ProcessEnv = process.env): string {
  return env['GITHUB_ACTOR'] || env['GITLAB_USER_LOGIN'] || env['SUDO_USER'] || ownUser().username
}
