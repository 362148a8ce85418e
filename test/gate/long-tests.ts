import { seededRandom } from '../instruments/seeded.ts'
import { run } from '../lab/process.ts'

/** Integration tests of half a minute or more, with the source files that they cover most. */
export const longTests = {
  'bootstrap killed': /commands\/up\/|engine\//,
  'bootstrap with faults': /commands\/up\/|preflight\/hosts/,
  'lock of an unresponsive controller': /lock/,
  'rotations by version': /rotate-certs|certificates/,
  'CA rotation under load': /rotate-certs|ca-stages/,
  'CA rotation aborted': /rotate-certs|ca-stages/,
  'delivered certificates': /deliver/,
  'delivered CA': /deliver|pause-for-clients/,
  Patroni: /client-settings/,
  haproxy: /haproxy/,
  'SRV records': /dns-records/,
  'expired certificates': /src\/pki\/|validity/,
  'revocation with faults': /revo|crl/,
  'tls enable by version': /tls-/,
  'imported CA': /import-ca|ca-limits/,
  'rotation with faults': /rotate-certs|ca-stages/,
  'change-ip': /change-ip|address/,
  'change-ip with faults': /change-ip|address/,
  'change-ip by version': /change-ip|address/,
  members: /commands\/member\//,
  'members with faults': /commands\/member\//,
  'members by version': /commands\/member\//,
  'member removed': /member\/remove|removed-/,
  'data after down': /commands\/down\/|archived/,
  'stop and start': /commands\/(start|stop)\//,
  'exec and logs': /commands\/(exec|logs)\//,
  'exec --rolling': /commands\/exec\//,
  'exec --rolling --reboot': /commands\/exec\//,
  space: /commands\/space\//,
  'space with faults': /commands\/space\//,
  'full quota by version': /commands\/space\//,
  'status with faults': /commands\/status\//,
  'status --watch': /commands\/status\//,
  check: /commands\/check\/|observe\/disk\/|slow-disk/,
  'check under load': /commands\/check\//,
  alerts: /commands\/monitoring\/|metrics/,
  init: /commands\/init\//,
  'paths of older guides': /inventory\//,
  'paths of single nodes': /cluster-on|layout/,
  'custom playbooks': /commands\/run\/|src\/index/,
  'two clusters': /other-cluster|ownership/,
  OpenSSH: /host\/openssh\//,
  'docs: every day': /^docs\//,
  'docs: certificates': /^docs\/.*(certificates|rotation|security)/,
  'docs: members': /^docs\/.*(members|addresses)/,
  'faults of hosts': /engine\/|host\//,
  'faults of networks': /engine\/|host\//,
  'faults of disks': /disk-space|host\/shell\//,
  'faults of data': /snapshot|member-data/,
  'snapshot restore': /snapshot/,
  'scheduled backups': /backup/,
  'copies of backups': /backup/,
  'restored backups': /backup|snapshot/,
  'renumbered hosts': /change-ip|address/,
  upgrade: /upgrade/,
  upgrades: /upgrade/,
  downgrade: /upgrade/,
  'downgrade cancelled': /upgrade/,
  'downgrade to 3.4': /upgrade/,
  'damaged member': /integrity|member\/rep/,
  'damaged majority': /integrity|same-data/,
  'damage at the start': /integrity|init\/settings/,
  'member identity': /identity|match-members/,
  'member identity by version': /identity|match-members/,
  'unfinished operations': /operation/,
  'operations killed between steps': /operation/,
  'outdated inventories': /unlisted-members|commands\/(stop|down)\//,
  'recover: two of three hosts': /recover|remove-gone|ended/,
  'recover: three of five hosts': /recover/,
  'recover: hidden majority': /recover/,
  'recover: no survivor': /recover/,
  'recover by version': /recover/,
  'ended clusters': /ended/,
  'quota and alarms': /quota|alarms/,
  'unit changes': /etcd\/(unit|deployed-unit|written-by)/,
  wrappers: /wrapper|sudo-path/,
  'hardened and minimal hosts': /prelude|restricted-mounts|askpass/,
  'security policies': /prelude|install-binaries|firewall/,
  'binaries from source': /src\/binaries\//,
  'practices of guides': /coming-from|sandbox/,
  'data disk': /data-disk/,
  proxies: /proxies|peer-connections/,
  'systemd drop-ins': /service/,
  'one-way peer connections': /peer-connections/,
  'certificate checks': /verify-|ca-limits|name-constraints/,
  clocks: /clock|issue-times/,
  'recorded sudo sessions': /sudo|recorder/,
  'foreign etcd': /foreign|ownership/,
  'adopted guides': /adopt|\/found\//,
  'adopted packages': /adopt|\/found\//,
  'adopted Kubernetes': /adopt|\/found\//,
  'products that cannot be adopted': /adopt\/kinds/,
  'purged packages': /packages|data\/deleted/,
  'checks before a restore': /snapshot|recover/,
  'harmless backups': /backup/,
  'repairs under an alarm': /commands\/(space|start)\//,
  'keys of the v2 API': /upgrade|v2/,
  'nightly jobs': /rotate-certs|deliver/,
  'checks come first': /operation/,
  'adopted settings': /adopt|\/found\//,
  'hosts around an adopted etcd': /adopt|\/found\//,
} as const satisfies Record<string, RegExp>

export type LongTest = keyof typeof longTests

/**
 * Chooses one test of changed source files, if there are any, and fills up to two with others. With changing seeds all tests get their
 * turn.
 */
export function chooseLongTests(seed: number, changed: readonly string[]): LongTest[] {
  const random = seededRandom(seed)
  const all = Object.keys(longTests) as LongTest[]
  const take = (from: LongTest[], count: number): LongTest[] =>
    Array.from({ length: Math.min(count, from.length) }, () =>
      from.splice(Math.floor(random() * from.length), 1),
    ).flat()
  const touched = take(
    all.filter((name) => changed.some((path) => longTests[name].test(path))),
    1,
  )
  return [
    ...touched,
    ...take(
      all.filter((name) => !touched.includes(name)),
      2 - touched.length,
    ),
  ]
}

/**
 * Returns the files that changed during the last day before the newest commit, because a fresh clone does not know what was tested
 * before.
 */
export async function recentlyChanged(): Promise<string[]> {
  const { stdout: newest } = await run('git', ['log', '-1', '--format=%ct'])
  const since = Number(newest) - 24 * 3600
  const { stdout } = await run('git', ['log', `--since=${since}`, '--name-only', '--format='])
  return [...new Set(stdout.split('\n'))].filter((path) => path !== '')
}
