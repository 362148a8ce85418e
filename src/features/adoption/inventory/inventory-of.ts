import type { Raw } from '#editing/answers.ts'
import { releaseIn } from '#etcd/releases/versions.ts'
import { nameProblem } from '#inventory/names.ts'
import { hostPathProblem, ownFolderProblem } from '#inventory/paths/host-path.ts'
import { sourceText } from '#inventory/source/print.ts'
import { versionOf, type Survey, type SurveyedMember } from '../survey/survey.ts'
import { keptSettings } from './kept-settings.ts'
import { likeTheOthers } from './like-the-others.ts'
import { nodeOf } from './node-of.ts'
import { serviceOf } from './service-of.ts'
import { tlsOf } from './tls-of.ts'
import { oldestRelease } from './valid-inventory.ts'

interface About {
  /** The name for the cluster. */
  cluster: string
  ssh: unknown
}

/** The inventory that a person would write for the cluster as it is: only values that differ from the defaults. */
export function inventoryOf({ members: surveyed }: Survey, { cluster, ssh }: About): Raw {
  const names = namesFor(surveyed)
  const version = releaseIn(surveyed.flatMap((member) => versionOf(member) ?? [])[0] ?? oldestRelease)
  const service = serviceOf(
    cluster,
    surveyed.flatMap(({ etcd }) => etcd ?? []),
  )
  const members = surveyed.map((member) => likeTheOthers(member, surveyed))
  const future = { version, service: service.name, account: `${service.user}:${service.group}` }
  const settings = members.map(({ etcd }) => (etcd === undefined ? {} : keptSettings(etcd, future)))
  const common = commonEntries(settings)
  const data = members.map(({ etcd }) => etcd && usable(etcd.dataDir, `/var/lib/${service.name}`))
  const wal = members.map(
    ({ etcd }) => etcd?.walDir && usable(parentOfLog(etcd.walDir), `/var/lib/${service.name}-wal`),
  )
  const paths = pathsFor(service.name, data, wal)
  const nodes = Object.fromEntries(
    members.map((member, index): [string, Raw] => {
      const own = Object.fromEntries(Object.entries(settings[index] ?? {}).filter(([flag]) => !(flag in common)))
      const found = surveyed[index]?.etcd?.dataDir
      const places = {
        ...(paths.data === undefined && data[index] !== undefined && { data: data[index] }),
        ...(paths.wal === undefined && wal[index] !== undefined && { wal: wal[index] }),
        ...(found !== undefined && found !== data[index] && { found }),
      }
      const node = {
        ...nodeOf(member),
        ...(Object.keys(places).length > 0 && { paths: places }),
        ...(Object.keys(own).length > 0 && { settings: own }),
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
    ...(Object.keys(common).length > 0 && { settings: common }),
    paths,
    service,
  }
}

/** etcd's names, or `node1`, `node2`, … if members share one, as many have etcd's default name. */
export function namesFor(members: readonly SurveyedMember[]): string[] {
  const names = members.map(({ entry }) => entry.name)
  const areUsable = new Set(names).size === names.length && names.every((name) => nameProblem(name) === undefined)
  return areUsable && !names.includes('default') ? names : members.map((_, index) => `node${index + 1}`)
}

/** A directory that the unit cannot use must move before the conversion. */
function usable(directory: string, otherwise: string): string {
  return (hostPathProblem(directory) ?? ownFolderProblem(directory, 'data')) === undefined ? directory : otherwise
}

/** `adopt --convert` moves a log with another name than `member` into a directory of this name. */
function parentOfLog(walDir: string): string {
  return walDir.replace(/\/member$/, '')
}

/** Binaries and settings get directories of their own, because the previous tool may change or delete its files. */
function pathsFor(service: string, data: readonly (string | undefined)[], wal: readonly (string | undefined)[]) {
  const same = (values: readonly (string | undefined)[]): string | undefined => {
    return new Set(values).size === 1 ? values[0] : undefined
  }
  const [oneData, oneWal] = [same(data), same(wal)]
  return {
    bin: `/opt/${service}/bin`,
    config: `/etc/${service}`,
    ...(oneData !== undefined && { data: oneData }),
    ...(oneWal !== undefined && { wal: oneWal }),
  }
}

/** The entries that all have. */
export function commonEntries(all: readonly Record<string, unknown>[]): Record<string, unknown> {
  const [first = {}, ...others] = all
  return Object.fromEntries(
    Object.entries(first).filter(([flag, value]) =>
      others.every((other) => JSON.stringify(other[flag]) === JSON.stringify(value)),
    ),
  )
}

/** One key after the other, with a comment where the value needs a reason. */
export function inventoryText(raw: Raw, how: string, isOwn = false): string {
  const entries = Object.entries(raw).map(([key, value]) => {
    const comment = isOwn ? undefined : comments[key]
    return `${comment === undefined ? '' : `  // ${comment}\n`}  ${key}: ${sourceText(value, '  ')},\n`
  })
  return `import { defineInventory } from 'etcd-deploy'

// ${how}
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
