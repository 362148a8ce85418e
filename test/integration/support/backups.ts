import { dirname } from 'node:path'

import { expect } from 'vitest'

import type { BackupsJson } from '#features/backups/list.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { eventsOf } from './run-events.ts'
import type { Site } from './site.ts'

/** Runs the service of a timer, and returns its result and the journal of this run. */
export async function runUnit(host: NodeName, unit = 'etcd-backup'): Promise<{ result: string; journal: string }> {
  const output = await hostOutput(
    host,
    `began=$(date +%s.%N); systemctl reset-failed ${unit} 2>/dev/null; systemctl start ${unit} 2>/dev/null
    systemctl show -p Result --value ${unit}; journalctl --sync; journalctl -u ${unit} --since @\${began%???} -o cat`,
  )
  const [result = '', ...lines] = output.split('\n')
  return { result, journal: lines.join('\n') }
}

export async function expectSaved(host: NodeName): Promise<string> {
  const { result, journal } = await runUnit(host)
  expect(result, journal).toBe('success')
  return journal
}

/** The first host would save a backup after ten minutes at most, in the middle of a long test. `status` reports a stopped timer. */
export async function postponeTimer(host: NodeName = 'node1'): Promise<void> {
  const dropIn = '/run/systemd/system/etcd-backup.timer.d/first-run.conf'
  const script = `mkdir -p ${dirname(dropIn)}; cat >${dropIn}; systemctl daemon-reload; systemctl restart etcd-backup.timer`
  await hostOutput(host, script, '[Timer]\nOnStartupSec=\nOnActiveSec=1y\n')
}

export async function listedBackups(site: Site): Promise<BackupsJson['backups']> {
  const run = await site.run('backup list')
  expect(run.code, run.stdout + run.stderr).toBe(0)
  return (JSON.parse(run.stdout) as BackupsJson).backups
}

/** The exit code of `status`, its backups, and its warnings as one text. */
export async function backupStatus(site: Site) {
  const { code, stdout } = await site.run('status')
  const { warnings, backups } = JSON.parse(stdout) as ClusterStatus
  return { code, backups, warnings: warnings.map(({ host, message }) => `${host}: ${message}`).join('\n') }
}

export function warningsOf(run: Run): string {
  return eventsOf(run, 'warning')
    .flatMap(({ message, next = [] }) => [message, ...next])
    .join('\n')
}

/** Leaves two keys, one with a lease, after a deletion and a compaction. */
export const realisticData = `set -e
  etcdctl put leased v --lease=$(etcdctl lease grant 3000 | cut -d ' ' -f 2)
  etcdctl put old 1; etcdctl put gone 1; etcdctl put old 2
  etcdctl compact --physical $(etcdctl get old -w fields | sed -n 's/"Revision" : //p')
  etcdctl del gone; etcdctl put old 3`

/** Puts `/keys/FROM` to `/keys/TO` in one transaction. */
export function putKeys(from: number, to: number): string {
  return `{ echo; seq ${from} ${to} | sed 's|.*|put /keys/& value|'; echo; echo; } | etcdctl txn >/dev/null`
}
