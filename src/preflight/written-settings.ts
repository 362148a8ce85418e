import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { serviceLines, variablesOf, unitWords } from '#deployed/service/unit-lines.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import { neverWritten } from '#etcd/settings/foreign-setting.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { writtenQuotaProblems } from './quota.ts'

/**
 * Refuses harmful settings in the environment file and the unit as they are on each host. `restart` and `start` write
 * no files, so etcd would read changes that were made by hand. `up` needs no such check: it writes the files again
 * before it restarts a member.
 */
export function writtenProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  const layout = layoutOf(cluster)
  const edited = reachedHosts(observed).flatMap(([host, hostState]) =>
    [
      ...dangers(layout.env, hostState),
      ...dangers(layout.unit, hostState),
      ...otherIdentity(layout.env, hostState),
    ].flatMap(({ path, what, why }) =>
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
    // Some settings are so harmful that etcd-deploy never writes them. For these, this returns the harm.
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
    return unitWords(value).flatMap((word): [string, string][] => {
      const [, flag, flagValue = 'true'] = /^--?([a-z][a-z-]*)(?:=(.*))?$/.exec(word) ?? []
      return flag === undefined ? [] : [[flag, flagValue]]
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
