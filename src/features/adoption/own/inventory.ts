import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { logsInByCertificate } from '#deployed/login/layout.ts'
import type { Raw } from '#editing/answers.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import { reachedHosts } from '#observe/state.ts'
import { authNotes, withAuth } from '../inventory/auth-of.ts'
import type { AdoptJson } from '../report.ts'
import type { ManagedSurvey } from './survey.ts'

/**
 * Adds SSH and authentication to the inventory that was rebuilt from the hosts of a cluster that etcd-deploy has set
 * up. `root` is the inventory's `auth` with the password of root, if the user has given it.
 */
export function managedInventory({ raw, cluster, users }: ManagedSurvey, ssh: unknown, root: Raw | undefined): Raw {
  const { cluster: name, version, nodes, auth, ...rest } = raw
  const plain = { cluster: name, version, nodes, ...(ssh !== undefined && { ssh }), ...rest }
  if (auth === undefined && users?.isOn !== true) return plain
  // If root needs a password and the user has named none, the inventory reads it from an environment variable.
  const login = root ?? (logsInByCertificate(cluster) ? {} : { root: { password: { env: rootVariable } } })
  return { ...plain, auth: { ...(auth as Raw), ...(withAuth({}, { isAuthOn: true, users }, login)['auth'] as Raw) } }
}

const rootVariable = 'ETCD_ROOT_PASSWORD'

/** Lists what the written inventory lacks, or has only as a guess. */
export function gapsOf(
  { cluster, members, observed, users, disputed }: ManagedSurvey,
  written: Raw,
  root: Raw | undefined,
): string[] {
  const { backup, auth, binaries } = written as { backup?: { secrets?: object }; auth?: Raw; binaries?: unknown }
  const secrets = Object.keys(backup?.secrets ?? {}).map((name) => `secrets/${name}`)
  const unread = members.flatMap(({ entry, unit }) => (unit === undefined ? [entry.name] : []))
  const cas = reachedHosts(observed).flatMap(([, hostState]) =>
    certificatesInHostFile(hostState, layoutOf(cluster).adminCa),
  )
  // The name of each CA that etcd-deploy creates begins like this.
  const externalCa = cas.find(({ name }) => name.cn?.startsWith('etcd CA ') !== true)
  const gaps: (string | false)[] = [
    cluster.tls.mode !== 'off' && 'tls.clients, with their deliver: the clients keep the files that they have',
    externalCa !== undefined &&
      `the CA ${JSON.stringify(externalCa.subject)}: set tls.signer again, or name its key with --ca-cert and --ca-key when you convert`,
    secrets.length > 0 &&
      `backup.secrets: put them into ${secrets.join(', ')} before the next up; the hosts keep theirs`,
    auth?.['users'] !== undefined && "the passwords of auth.users: with 'keep', they stay as they are",
    auth?.['root'] !== undefined &&
      root === undefined &&
      `the password of root: set ${rootVariable}; the hosts keep theirs`,
    ...(auth === undefined ? [] : authNotes({ isAuthOn: true, users }, root)),
    binaries === undefined && 'binaries: the default is to download the release',
    unread.length > 0 &&
      `the settings of ${unread.join(', ')}, whose host was not read; --nodes names other SSH addresses`,
    disputed.length > 0 &&
      `${disputed.join(', ')}: too few hosts have the same value, so compare with ${suggest`plan`} before up`,
  ]
  return gaps.filter((gap) => gap !== false)
}

/**
 * Builds the output of `adopt --json`. The cluster needs no conversion from another tool, so the fields about that are
 * empty. `formed` is the record that each host keeps of the cluster's bootstrap.
 */
export function managedJson({ members, observed, users }: ManagedSurvey, file: string, gaps: string[]): AdoptJson {
  return {
    v: 1,
    type: 'adopt',
    file,
    clusterId: reachedHosts(observed).flatMap(([, hostState]) => hostState.formed?.clusterId ?? [])[0] ?? 'unknown',
    members: members.map(({ entry: { name, id }, address, unit }) => ({
      name,
      id,
      host: address,
      version: unit?.version ?? null,
      runs: unit === undefined ? null : `as ${unit.service}.service of etcd-deploy`,
      data: unit?.settings['data-dir'] ?? null,
      tuning: [],
      certificates: [],
    })),
    caKey: null,
    auth: users?.isOn === true,
    v2Keys: false,
    needs: [],
    differences: [],
    obstacles: [],
    gaps,
  }
}

/** Formats the same report for a person. */
export function managedLines({ cluster }: ManagedSurvey, { clusterId, members, gaps = [] }: AdoptJson): string[] {
  return [
    `cluster ${clusterId}, which etcd-deploy has set up as ${cluster.name}`,
    ...members.map(
      ({ name, host, version }) => `  ${name} (${host}): ${version === null ? 'not read' : `etcd ${version}`}`,
    ),
    ...(gaps.length === 0 ? [] : ['the hosts cannot tell:', ...gaps.map((gap) => `  ${gap}`)]),
    ...(cluster.tls.mode === 'off'
      ? []
      : ['if you have any old copy of pki/, put it beside the inventory: with its key, the CA stays']),
  ]
}
