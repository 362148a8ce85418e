import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import { caKeyOf, acceptedClientCertificates } from '#found/access.ts'
import { usesCommonNameAsUser } from '#found/admission.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import { listenSockets } from '#inventory/network/listening.ts'
import { versionOf, type ClusterSurvey, type SurveyedMember } from '../survey/survey.ts'
import { hostObstacles } from './host-obstacles.ts'
import { adoptAgain, unreadMember } from './unread-member.ts'

/**
 * A fact that prevents etcd-deploy from taking over a member that another tool has set up. `next` tells how to fix it.
 */
export interface Obstacle {
  member: string
  message: string
  next: string
}

/** The advice if the password of etcd's user root is needed. */
export const withPassword = `${adoptAgain} with --root-password prompt, env:NAME or file:PATH`

/**
 * Lists what prevents `adopt --convert`, which takes over the surveyed cluster. `isSelected` limits only the checks of
 * single members; those of the hosts and of the cluster cover all.
 */
export function obstaclesTo(
  survey: ClusterSurvey,
  now: Date,
  isSelected: (member: SurveyedMember) => boolean = () => true,
): Obstacle[] {
  return [
    ...survey.members.filter(isSelected).flatMap((member) => memberObstacles(member, survey, now)),
    ...hostObstacles(survey),
    ...clusterObstacles(survey),
  ]
}

function memberObstacles(member: SurveyedMember, survey: ClusterSurvey, now: Date): Obstacle[] {
  const { entry, etcd, address } = member
  const name = entry.name || entry.id
  const makeObstacle = (message: string, next: string): Obstacle[] => [{ member: name, message, next }]
  if (etcd === undefined) return [unreadMember(member, survey)]
  const { settings } = etcd
  return [
    ...(etcd.isDeleted
      ? makeObstacle('its data was deleted while it runs', `save a snapshot now: ${suggest`snapshot save FILE`}`)
      : []),
    // `data` is undefined if the data directory exists only inside a container.
    ...(etcd.data === undefined && !etcd.isDeleted
      ? makeObstacle(
          `the host does not have its data directory ${etcd.dataDir} at the same path`,
          `move its data to a new cluster instead: ${manual('docs/adopt.md#by-snapshot')}`,
        )
      : []),
    ...(entry.peerUrls.length > 1
      ? makeObstacle(
          `it has ${entry.peerUrls.length} peer URLs`,
          `keep one: etcdctl member update ${entry.id} --peer-urls=${entry.peerUrls[0]}`,
        )
      : []),
    ...(survey.members.some((other) => other !== member && other.address === address)
      ? makeObstacle(
          'another member of the cluster runs on the same host, so the cluster does not survive the loss of that host',
          'first replace it by a member on a host of its own',
        )
      : []),
    ...portObstacles(etcd, makeObstacle),
    ...(survey.isAuthOn ? loginObstacles(etcd, survey, now, makeObstacle) : []),
    ...(settings['force-new-cluster'] === 'true'
      ? makeObstacle(
          'it starts with --force-new-cluster',
          'remove this flag and restart it: it would leave the cluster at the next start',
        )
      : []),
  ]
}

type MakeObstacle = (message: string, next: string) => Obstacle[]

/** With authentication on, etcd-deploy must be able to log in as root, by a password or by a certificate. */
function loginObstacles(
  etcd: UnmanagedEtcd,
  { members, hasPassword }: ClusterSurvey,
  now: Date,
  makeObstacle: MakeObstacle,
): Obstacle[] {
  if (!usesCommonNameAsUser(etcd))
    return hasPassword === true
      ? []
      : makeObstacle(
          "etcd's authentication is on, and users log in only by password (no client-cert-auth)",
          withPassword,
        )
  // A certificate's common name is the etcd user, and one for root would be sorted first. If there is none, but a host
  // has the key of the CA, the conversion can issue one.
  const hasRoot = acceptedClientCertificates(etcd, now)[0]?.cert.chain[0]?.name.cn === 'root'
  if (hasRoot || members.some((each) => each.etcd !== undefined && caKeyOf(each.etcd) !== undefined)) return []
  return makeObstacle(
    "etcd's authentication is on, and the host has no certificate with the common name root",
    'name the key of the CA with --ca-cert and --ca-key when you convert, or disable it meanwhile: etcdctl --user root auth disable',
  )
}

function portObstacles({ settings }: UnmanagedEtcd, makeObstacle: MakeObstacle): Obstacle[] {
  const ports = new Set(listenSockets(settings['listen-client-urls'] ?? '').map(({ port }) => port))
  if (ports.size < 2) return []
  return makeObstacle(
    `it serves clients on the ports ${[...ports].join(' and ')}, and the inventory has one`,
    'let all clients use one port, and remove the other from listen-client-urls',
  )
}

function clusterObstacles({ members, v2Keys }: ClusterSurvey): Obstacle[] {
  const versions = [...new Set(members.flatMap((member) => versionOf(member) ?? []))]
  // 3.3.0 is the oldest release that can be taken over. As the default, it keeps an unknown version from being refused.
  const [version = '3.3.0', ...others] = versions
  const allNames = members.map(({ entry }) => entry.name || entry.id).join(', ')
  return [
    ...(others.length > 0
      ? [{ member: allNames, message: `the members run ${versions.join(' and ')}`, next: 'finish the upgrade first' }]
      : []),
    ...(atLeast(version, '3.3.0')
      ? []
      : [
          {
            member: allNames,
            message: `etcd ${version} is too old`,
            next: 'upgrade to 3.3 first, one minor version after the other',
          },
        ]),
    ...(v2Keys.length > 0 && atLeast(version, '3.6.0')
      ? [{ member: allNames, message: 'it holds keys of the v2 API', next: 'delete them first' }]
      : []),
  ]
}
