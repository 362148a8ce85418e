import { safeDefragSince } from './changes.ts'
import { isSince } from './flags.ts'
import { atLeast, compareVersions } from './versions.ts'

/** A known bug in some releases of etcd. */
export interface Advisory {
  /** A CVE, a GitHub advisory, the number of an issue or pull request of etcd, or else the function that was fixed. */
  id: string
  text: string
  /** The first affected release. Without it, all earlier releases of 3.x count as affected. */
  since?: string
  /**
   * The first fixed release of each minor version, in ascending order. Older minor versions count as affected, and
   * newer ones as fixed.
   */
  fixed: readonly string[]
  /** Set if the bug lets a user of etcd do more than its roles allow. */
  bypassesRoles?: true
}

/** The known bugs of a release of etcd, each with the nearest release that fixes it. */
export function advisoriesOf(version: string): (Advisory & { fixedIn: string })[] {
  return advisories
    .filter(({ since = '3', fixed }) => atLeast(version, since) && !isSince(fixed, version))
    .map((each) => ({ ...each, fixedIn: each.fixed.find((fix) => compareVersions(fix, version) > 0) ?? '' }))
}

/**
 * Lists the security advisories and the bugs that damage data or stall a cluster, from etcd's changelogs and source.
 * A new advisory needs only an entry here.
 */
const advisories: readonly Advisory[] = [
  { id: 'etcd-io/etcd#11613', text: 'a defragmentation can damage the data', fixed: ['3.3.19', '3.4.4'] },
  { id: 'etcd-io/etcd#11651', text: 'with auth, the data of members can diverge', fixed: ['3.3.21', '3.4.8'] },
  { id: 'etcd-io/etcd#13766', text: 'a killed member can lose committed writes', since: '3.5', fixed: ['3.5.3'] },
  { id: 'etcd-io/etcd#13946', text: 'with auth, a member panics at its start', since: '3.5.3', fixed: ['3.5.4'] },
  { id: 'etcd-io/etcd#14424', text: 'a cluster of one member can lose writes in a crash', fixed: ['3.4.21', '3.5.5'] },
  {
    id: 'etcd-io/etcd#14648',
    text: 'with auth, a member can diverge after it has received a snapshot',
    since: '3.4.8',
    fixed: ['3.4.22', '3.5.6'],
  },
  {
    id: 'etcd-io/etcd#14733',
    text: 'a crash during a defragmentation can change the revision of a member',
    since: '3.5',
    fixed: ['3.5.6'],
  },
  { id: 'etcd-io/etcd#15247', text: 'a stalled leader can revoke all leases', fixed: ['3.4.31', '3.5.13'] },
  { id: 'etcd-io/etcd#19249', text: 'a watch can lose events after a compaction', fixed: ['3.4.36', '3.5.18'] },
  { id: 'etcd-io/etcd#19406', text: 'a compaction can stall requests', since: '3.5.16', fixed: ['3.5.19'] },
  {
    id: 'etcd-io/etcd#20387',
    text: 'a member may fail to start after a learner was promoted',
    since: '3.6',
    fixed: ['3.6.4'],
  },
  {
    id: 'etcd-io/etcd#20650',
    text: 'the defragmentation of a running member can damage its data',
    fixed: safeDefragSince,
  },
  { id: 'CVE-2021-28235', text: 'the passwords of users can leak through debug output', fixed: ['3.4.25', '3.5.8'] },
  {
    id: 'CVE-2026-33413',
    text: 'several APIs do not check permissions',
    bypassesRoles: true,
    fixed: ['3.4.42', '3.5.28', '3.6.9'],
  },
  {
    id: 'CVE-2026-33343',
    text: 'nested transactions bypass permissions',
    bypassesRoles: true,
    fixed: ['3.4.42', '3.5.28', '3.6.9'],
  },
  {
    id: 'etcd-io/etcd#21681',
    text: 'a put in a transaction can read a value without permission',
    bypassesRoles: true,
    fixed: ['3.4.44', '3.5.30', '3.6.11'],
  },
  {
    id: 'GHSA-xg4h-6gfc-h4m8',
    text: 'a user who may read one key can watch all keys after it',
    bypassesRoles: true,
    fixed: ['3.5.33', '3.6.14', '3.7.1'],
  },
  { id: 'GHSA-6vch-q96h-7gc3', text: 'unfinished TLS handshakes never time out', fixed: ['3.5.33', '3.6.14', '3.7.1'] },
  {
    id: 'snap.SaveDBFrom',
    text: 'a power cut can lose a snapshot that a member has received',
    fixed: ['3.5.35', '3.6.15', '3.7.2'],
  },
  {
    id: 'applierV3backend.Alarm',
    text: 'an alarm turns checks of permissions off',
    bypassesRoles: true,
    fixed: ['3.5.36'],
  },
  {
    id: 'backend.Defrag',
    text: 'a power cut after etcdctl defrag can bring the old database back',
    fixed: ['3.5.37', '3.6.18', '3.7.5'],
  },
  {
    id: 'mkGteRange',
    text: 'a request with an empty range end may reach keys without permission',
    bypassesRoles: true,
    fixed: ['3.5.37', '3.6.18', '3.7.5'],
  },
]
