import type { Raw } from '#editing/answers.ts'
import { oldestRelease } from '#etcd/releases/named-releases.ts'
import { releaseIn } from '#etcd/releases/versions.ts'
import { nameProblem } from '#inventory/names.ts'
import { hostPathProblem, managedFolderProblem } from '#inventory/paths/host-path.ts'
import { typeScriptText } from '#inventory/source/print.ts'
import { versionOf, type ClusterSurvey, type SurveyedMember } from '../survey/survey.ts'
import { keptSettings } from './kept-settings.ts'
import { likeTheOthers } from './like-the-others.ts'
import { adoptedNode } from './node-of.ts'
import { serviceOf } from './service-of.ts'
import { tlsOf } from './tls-of.ts'

interface About {
  /** The name for the cluster. */
  cluster: string
  ssh: unknown
}

/**
 * Builds the inventory for a running cluster that another tool has set up, with only the values that differ from the
 * defaults. Its unit, account and paths are those for after the conversion, in which etcd-deploy takes it over.
 */
export function inventoryOf({ members: surveyed }: ClusterSurvey, { cluster, ssh }: About): Raw {
  const names = namesFor(surveyed)
  const version = releaseIn(surveyed.flatMap((member) => versionOf(member) ?? [])[0] ?? oldestRelease)
  const service = serviceOf(
    cluster,
    surveyed.flatMap(({ etcd }) => etcd ?? []),
  )
  // A member that could not be read gets the settings of one that could.
  const members = surveyed.map((member) => likeTheOthers(member, surveyed))
  const afterConversion = { version, service: service.name, account: `${service.user}:${service.group}` }
  const settingsByMember = members.map(({ etcd }) => (etcd === undefined ? {} : keptSettings(etcd, afterConversion)))
  const commonSettings = commonEntries(settingsByMember)
  const dataDirs = members.map(({ etcd }) => etcd && usableOr(etcd.dataDir, `/var/lib/${service.name}`))
  const walDirs = members.map(
    ({ etcd }) => etcd?.walDir && usableOr(parentOfLog(etcd.walDir), `/var/lib/${service.name}-wal`),
  )
  const paths = pathsFor(service.name, dataDirs, walDirs)
  const nodes = Object.fromEntries(
    members.map((member, index): [string, Raw] => {
      const nodeSettings = Object.fromEntries(
        Object.entries(settingsByMember[index] ?? {}).filter(([flag]) => !(flag in commonSettings)),
      )
      const currentDataDir = surveyed[index]?.etcd?.dataDir
      const nodePaths = {
        ...(paths.data === undefined && dataDirs[index] !== undefined && { data: dataDirs[index] }),
        ...(paths.wal === undefined && walDirs[index] !== undefined && { wal: walDirs[index] }),
        // `paths.found` tells where the data is now, if it must move before the conversion.
        ...(currentDataDir !== undefined && currentDataDir !== dataDirs[index] && { found: currentDataDir }),
      }
      const node = {
        ...adoptedNode(member),
        ...(Object.keys(nodePaths).length > 0 && { paths: nodePaths }),
        ...(Object.keys(nodeSettings).length > 0 && { settings: nodeSettings }),
      }
      return [names[index] ?? member.entry.id, node]
    }),
  )
  const tls = tlsOf(surveyed, version)
  return {
    cluster,
    version,
    nodes,
    ...(ssh === undefined ? {} : { ssh }),
    ...(Object.keys(tls).length > 0 && { tls }),
    ...(Object.keys(commonSettings).length > 0 && { settings: commonSettings }),
    paths,
    service,
  }
}

/** The members' names in etcd, or `node1`, `node2`, … if one of them is repeated, invalid, or etcd's default. */
export function namesFor(members: readonly SurveyedMember[]): string[] {
  const names = members.map(({ entry }) => entry.name)
  const areUsable = new Set(names).size === names.length && names.every((name) => nameProblem(name) === undefined)
  return areUsable && !names.includes('default') ? names : members.map((_, index) => `node${index + 1}`)
}

/**
 * Returns `otherwise` if our unit cannot use the directory. The user must then move the data there before the
 * conversion.
 */
function usableOr(directory: string, otherwise: string): string {
  return (hostPathProblem(directory) ?? managedFolderProblem(directory, 'data')) === undefined ? directory : otherwise
}

/**
 * The inventory's `paths.wal` is the parent of the WAL directory, which etcd-deploy calls `member`. If it has another
 * name now, `adopt --convert` moves the log into a subdirectory `member`.
 */
function parentOfLog(walDir: string): string {
  return walDir.replace(/\/member$/, '')
}

/** Binaries and settings get directories of their own, because the previous tool may change or delete its files. */
function pathsFor(service: string, data: readonly (string | undefined)[], wal: readonly (string | undefined)[]) {
  const sharedValue = (values: readonly (string | undefined)[]): string | undefined => {
    return new Set(values).size === 1 ? values[0] : undefined
  }
  const oneData = sharedValue(data)
  const oneWal = sharedValue(wal)
  return {
    bin: `/opt/${service}/bin`,
    config: `/etc/${service}`,
    ...(oneData !== undefined && { data: oneData }),
    ...(oneWal !== undefined && { wal: oneWal }),
  }
}

/** The entries that have the same value in all records. */
export function commonEntries(all: readonly Record<string, unknown>[]): Record<string, unknown> {
  const [first = {}, ...others] = all
  return Object.fromEntries(
    Object.entries(first).filter(([flag, value]) =>
      others.every((other) => JSON.stringify(other[flag]) === JSON.stringify(value)),
    ),
  )
}

/** Formats the inventory file, with a comment above each key whose value needs a reason. */
export function adoptedInventoryText(raw: Raw, originComment: string, isSetUpByUs = false): string {
  const entries = Object.entries(raw).map(([key, value]) => {
    const comment = isSetUpByUs ? undefined : comments[key]
    return `${comment === undefined ? '' : `  // ${comment}\n`}  ${key}: ${typeScriptText(value, '  ')},\n`
  })
  return `import { defineInventory } from 'etcd-deploy'

// ${originComment}
// \`etcd-deploy status\` and \`snapshot save\` work at once; \`etcd-deploy adopt --convert\` lets etcd-deploy manage the members.
export default defineInventory({
${entries.join('')}})
`
}

const comments: Readonly<Record<string, string>> = {
  settings: 'as the members run now, except for the changes that adopt has listed; delete a line to get the default',
  auth: 'the users and roles that etcd has now; their passwords stay as they are',
  paths: 'the data stays where it is; the other directories are new, so that the previous tool cannot change them',
  service: 'a unit with a name of its own, because the previous tool may restart or remove etcd.service',
}
