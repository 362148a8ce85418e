import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { serviceLines, variablesOf, wordsOf } from '#deployed/service/unit-lines.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import { neverWritten } from '#etcd/settings/foreign-setting.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { writtenQuotaProblems } from './quota.ts'

/**
 * `restart` and `start` write no files, so etcd would read changes that were made by hand. `up` needs no such check: it
 * writes the files again before it restarts a member.
 */
export function writtenProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  const at = layoutOf(cluster)
  const edited = reachedHosts(observed).flatMap(([host, on]) =>
    [...dangers(at.env, on), ...dangers(at.unit, on), ...otherIdentity(at.env, on)].flatMap(({ path, what, why }) =>
      refusalOn(host, {
        message: `${path} sets ${what}: ${why}`,
        tried: 'read the files that etcd starts with',
        next: `${suggest`up`} writes ${path} again`,
      }),
    ),
  )
  return [...edited, ...writtenQuotaProblems(cluster, observed)]
}

interface Danger {
  path: string
  what: string
  why: string
}

function dangers(path: string, { files }: ReachedHost): Danger[] {
  const text = files.get(path)?.text ?? ''
  return settingsIn(path, text).flatMap(([name, value]) => {
    const why = neverWritten(name, value)
    return why === undefined ? [] : [{ path, what: name, why }]
  })
}

/** The variables of an environment file, or the variables and command flags of a unit. */
function settingsIn(path: string, text: string): [string, string][] {
  if (!path.endsWith('.service')) return Object.entries(envValues(text))
  return serviceLines(text).flatMap(({ key, value }): [string, string][] => {
    if (key === 'Environment') return variablesOf(value)
    if (key !== 'ExecStart') return []
    return wordsOf(value).flatMap((word): [string, string][] => {
      const [, flag, given = 'true'] = /^--?([a-z][a-z-]*)(?:=(.*))?$/.exec(word) ?? []
      return flag === undefined ? [] : [[flag, given]]
    })
  })
}

/** These settings identify a member. */
const identity = ['ETCD_NAME', 'ETCD_DATA_DIR', 'ETCD_WAL_DIR']

function otherIdentity(path: string, { files, process }: ReachedHost): Danger[] {
  const text = files.get(path)?.text
  if (text === undefined || process === undefined) return []
  const written = envValues(text)
  return identity
    .filter((name) => process.environment[name] !== undefined && written[name] !== process.environment[name])
    .map((name) => ({
      path,
      what: `${name}=${written[name] ?? ''}`,
      why: `the running member has ${process.environment[name]}, and would start as another one`,
    }))
}
