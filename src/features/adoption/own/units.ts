import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { serviceLines } from '#deployed/service/unit-lines.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { reportedVersion } from '#etcd/releases/reported-version.ts'
import { releaseIn } from '#etcd/releases/versions.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import { nameProblem } from '#inventory/names.ts'
import type { ContactedHost } from '../survey/reach-hosts.ts'

/** A member that etcd-deploy has set up, as its unit and its environment file describe it. */
export interface ManagedUnit {
  cluster: string
  service: string
  version: string | undefined
  /** The first value of each key in the section [Service]. */
  lines: Readonly<Record<string, string>>
  dropIn: string[]
  environment: Readonly<Record<string, string>>
  /** The variables for etcd, by the names of its flags. */
  settings: Readonly<Record<string, string>>
}

/** Returns no units for a host that could not be read, instead of failing: it may be the host of a dead member. */
export async function readManagedUnits(host: ContactedHost | undefined, signal: AbortSignal): Promise<ManagedUnit[]> {
  const connection = host?.error === undefined ? host?.connection : undefined
  if (connection?.kind !== 'connected') return []
  const options = { what: 'look for units of etcd-deploy', signal, timeoutMs: 60_000 }
  const result = await runScript(connection.host, { text: readUnits }, options)
  if (result.code !== 0) throw new DeployError(scriptFailure(connection.host.name, options.what, result))
  return result.stdout.split('\n', 100).flatMap((line) => {
    const [service = '', version = '', ...files] = line.split(' ')
    const [unit = '', env = ''] = files.map((text) => Buffer.from(text, 'base64').toString())
    return managedUnit(service, version, unit, env) ?? []
  })
}

export function managedUnit(service: string, version: string, unit: string, env: string): ManagedUnit | undefined {
  const cluster = /^# Managed by etcd-deploy for cluster (\S+);/.exec(unit)?.[1] ?? ''
  const environment = envValues(env)
  if ([cluster, service, environment['ETCD_NAME'] ?? ''].some((name) => nameProblem(name) !== undefined))
    return undefined
  const dropIn = /\n# From service\.dropIn of the inventory:\n(.*?)\n\n\[Install\]/s.exec(unit)?.[1]
  const flags = Object.entries(environment).flatMap(([name, value]): [string, string][] =>
    name.startsWith('ETCD_') ? [[name.slice(5).toLowerCase().replaceAll('_', '-'), value]] : [],
  )
  return {
    cluster,
    service,
    version: reportedVersion(version) === undefined ? undefined : releaseIn(version),
    lines: Object.fromEntries(
      serviceLines(unit)
        .map(({ key, value }) => [key, value] as const)
        .toReversed(),
    ),
    dropIn: dropIn?.split('\n').filter((line) => !line.startsWith('[')) ?? [],
    environment,
    settings: Object.fromEntries(flags),
  }
}

const readUnits = shellFile(import.meta.url, './read-units.sh')
