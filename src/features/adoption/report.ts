import { suggest, suggestAsIs } from '#base/suggest.ts'
import { starterText } from '#etcd/found-member.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import { caKeyOf } from '#found/access.ts'
import { certificateAt, fileOf, type UnmanagedEtcd } from '#found/etcd.ts'
import { v2Sentence } from '#observe/data/v2-keys.ts'
import { differenceLines } from './differences/difference-lines.ts'
import type { AdoptionDifference } from './differences/differences.ts'
import { namesFor } from './inventory/inventory-of.ts'
import type { Obstacle } from './obstacles/obstacles.ts'
import { clientPortOf, versionOf, type ClusterSurvey } from './survey/survey.ts'

/**
 * The output of `adopt --json`. `adopt` examines a cluster that is running already, and writes an inventory for it. A
 * later conversion, `adopt --convert`, restarts its members as units of etcd-deploy.
 */
export interface AdoptJson {
  v: 1
  type: 'adopt'
  /** The path of the new inventory. */
  file: string
  clusterId: string
  members: MemberJson[]
  /** The host and path of the key of the CA, if it was found. */
  caKey: { host: string; path: string } | null
  /** Whether etcd's authentication is on. */
  auth: boolean
  /** True if the cluster has keys of the v2 API. */
  v2Keys: boolean
  /** What `status` and `snapshot save` still lack, such as credentials. */
  needs?: { member: string; message: string; next: string }[]
  /** What a conversion with this inventory changes. `access`: it changes who may connect, or where. */
  differences: { member: string; subject: string; now: string; after: string; access: boolean }[]
  /** What stands in the way of `adopt --convert`. */
  obstacles: { member: string; message: string; next: string }[]
  /** Only for a cluster that etcd-deploy has set up: the parts of its inventory that the hosts cannot tell. */
  gaps?: string[]
}

interface MemberJson {
  /** etcd's name for it. */
  name: string
  id: string
  host: string
  version: string | null
  /** What starts it, such as a systemd unit. */
  runs: string | null
  /** Its data directory. */
  data: string | null
  /** Limits of its unit and of Go. */
  tuning: string[]
  certificates: { path: string; notAfter: string }[]
}

export function adoptJson(
  survey: ClusterSurvey,
  obstacles: readonly Obstacle[],
  file: string,
  differences: readonly AdoptionDifference[] = [],
): AdoptJson {
  const caKeyLocation = survey.members.flatMap(({ etcd, address }) => {
    const caKeyFile = etcd && caKeyOf(etcd)
    return caKeyFile === undefined ? [] : [{ host: address, path: caKeyFile.key }]
  })[0]
  return {
    v: 1,
    type: 'adopt',
    file,
    clusterId: survey.clusterId,
    members: survey.members.map(({ entry, address, etcd, status }) => ({
      name: entry.name,
      id: entry.id,
      host: address,
      version: versionOf({ status, etcd }) ?? null,
      runs: etcd === undefined ? null : starterText(etcd.starter),
      data: etcd?.dataDir ?? null,
      tuning: [...(etcd?.tuning ?? [])],
      certificates: etcd === undefined ? [] : expiries(etcd),
    })),
    caKey: caKeyLocation ?? null,
    auth: survey.isAuthOn,
    v2Keys: survey.v2Keys.length > 0,
    differences: differences.map((each) => ({ ...each, access: each.access !== undefined })),
    obstacles: obstacles.map((each) => ({ ...each })),
  }
}

function expiries(etcd: UnmanagedEtcd): MemberJson['certificates'] {
  const files = new Set(
    ['cert-file', 'peer-cert-file'].flatMap((flag) => certificateAt(etcd, fileOf(etcd, flag)) ?? []),
  )
  return [...files].map(({ path, chain }) => ({ path, notAfter: chain[0]?.notAfter.toISOString() ?? '' }))
}

/** Describes the cluster for a person, one fact on each line. */
export function reportLines(survey: ClusterSurvey, json: AdoptJson): string[] {
  const { members, auth, obstacles, clusterId } = json
  const nodeNames = namesFor(survey.members)
  const renamed = (name: string, index: number): string =>
    nodeNames[index] === name ? '' : `, ${nodeNames[index]} in the inventory`
  return [
    `cluster ${clusterId}, ${members.length} member${members.length === 1 ? '' : 's'}`,
    ...members.flatMap(({ name, id, host, version, runs, data, certificates }, index) => [
      `  ${name || id} (${host}${renamed(name, index)}): ${version === null ? 'not read' : `etcd ${version}, ${runs ?? ''}, data in ${data ?? ''}`}`,
      ...certificates.map(({ path, notAfter }) => `    ${path} is valid until ${notAfter.slice(0, 10)}`),
    ]),
    tlsLine(survey, json),
    ...(auth ? ["etcd's authentication is on"] : []),
    ...v2Line(survey, json),
    ...new Set(
      survey.besides.map(
        (etcd) =>
          `another etcd runs on these hosts, ${starterText(etcd.starter)}: ${suggestAsIs`adopt ${members[0]?.host ?? ''} --port ${clientPortOf(etcd)} --cluster NAME --out NAME.ts`}`,
      ),
    ),
    ...differenceLines(json.differences, members.length),
    ...(obstacles.length === 0 ? [] : ['before a conversion:']),
    ...obstacles.flatMap(({ member, message, next }) => [`  ${member}: ${message}`, `    → ${next}`]),
  ]
}

function tlsLine(survey: ClusterSurvey, { members, caKey }: AdoptJson): string {
  const allSettings = survey.members.flatMap(({ etcd }) => (etcd === undefined ? [] : [etcd.settings]))
  if (
    !allSettings.some((settings) =>
      /(https|unixs):/.test(`${settings['listen-client-urls']} ${settings['listen-peer-urls']}`),
    )
  )
    return `without TLS; after the conversion, ${suggest`tls enable`} adds it without downtime`
  if (caKey !== null) return `the key of the CA is ${caKey.path} on ${caKey.host}`
  if (members.some(({ certificates }) => certificates.length > 0))
    return 'the key of the CA was not found: if you have it, name it with --ca-cert and --ca-key when you convert; otherwise members will also trust a new CA'
  return allSettings.some((settings) => 'cert-file' in settings || 'peer-cert-file' in settings)
    ? 'with TLS, but its certificates could not be read'
    : 'with TLS, by certificates that etcd has signed itself'
}

function v2Line({ v2Keys }: ClusterSurvey, { members }: AdoptJson): string[] {
  const sentence = v2Sentence(v2Keys)
  if (sentence === undefined) return []
  const version = members.find((member) => member.version !== null)?.version ?? '3.3.0'
  const keep = atLeast(version, '3.4.0') ? '; the inventory keeps enable-v2' : ''
  return [`${sentence}${keep}, and etcd 3.6 would not start with them`]
}
