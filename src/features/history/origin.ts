import { hostname } from 'node:os'

import { commitOf } from '#base/git/repository.ts'
import { administrator } from '#base/own-user.ts'
import { ownVersion } from '#base/own-version.ts'
import { importsOf } from '#inventory/loading/module.ts'
import type { Session } from '#session/session.ts'
import type { HistoryEntry } from './entry.ts'

export type RunOrigin = Pick<HistoryEntry, 'administrator' | 'controller' | 'version' | 'sshKeys' | 'git' | 'ciJob'>

/** Who runs the command, and from where. It may start Git, so call it only once there is something to record. */
export function runOrigin({ cluster: { file }, connections }: Pick<Session, 'cluster' | 'connections'>): RunOrigin {
  const keys = [...connections.values()].flatMap((each) => (each.kind === 'connected' && each.host.userKey) || [])
  const git = commitOf(file, importsOf(file))
  const ciJob = ciJobIn(process.env)
  return {
    administrator: administrator(),
    controller: hostname(),
    version: ownVersion(),
    ...(keys.length > 0 && { sshKeys: [...new Set(keys)].toSorted() }),
    ...(git !== undefined && { git }),
    ...(ciJob !== undefined && { ciJob }),
  }
}

/** The URL of the job in GitHub Actions, GitLab, Jenkins, Buildkite or CircleCI, without a login or a query. */
export function ciJobIn(env: NodeJS.ProcessEnv): string | undefined {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository, GITHUB_RUN_ID: run } = env
  const ofGitHub = server && repository && run && `${server}/${repository}/actions/runs/${run}`
  const text =
    ofGitHub || env['CI_JOB_URL'] || env['BUILD_URL'] || env['BUILDKITE_BUILD_URL'] || env['CIRCLE_BUILD_URL']
  const url = URL.parse(text ?? '')
  return url !== null && /^https?:$/.test(url.protocol) ? `${url.origin}${url.pathname}`.slice(0, 300) : undefined
}
