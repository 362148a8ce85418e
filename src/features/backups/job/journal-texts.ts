import { shellFile } from '#base/shell-file.ts'
import { managedHeader } from '#deployed/service/unit.ts'
import type { Cluster, HostCluster, Node } from '#inventory/model.ts'
import { jobLayoutOf } from './layout.ts'
import { sandboxForCopies, backupServiceText, backupTimerText } from './texts.ts'

/**
 * The script that saves the journal, a log of the writes between backups. It shares its settings, its directory and its
 * copies with the backups.
 */
export function journalJob(cluster: Cluster): string {
  return `#!/bin/sh\n${managedHeader(cluster)}\n${job}`
}

const job = shellFile(import.meta.url, '../../journal/job/save.sh')

export function journalService(cluster: HostCluster): string {
  const layout = jobLayoutOf(cluster)
  return backupServiceText(cluster, 'journal', [
    `ExecStart=/bin/sh ${layout.journal} ${layout.settings}`,
    'TimeoutStartSec=3600s',
    'Nice=19',
    ...sandboxForCopies(cluster),
  ])
}

export function journalTimer(cluster: Cluster, node: Node): string {
  return backupTimerText(cluster, node, {
    what: 'journal',
    firstS: 15,
    everyS: cluster.backup?.journalS ?? 0,
    accuracyS: 1,
  })
}

/** The script that starts the journal's job early if many revisions are waiting to be saved. */
export function backlogJob(cluster: Cluster): string {
  return `#!/bin/sh\n${managedHeader(cluster)}\n${backlog}`
}

const backlog = shellFile(import.meta.url, '../../journal/job/backlog.sh')

export function backlogService(cluster: Cluster): string {
  const layout = jobLayoutOf(cluster)
  return backupServiceText(cluster, backlogCheck, [
    `ExecStart=/bin/sh ${layout.backlog} ${layout.settings} ${cluster.service.name}-backup-journal`,
    'TimeoutStartSec=infinity',
    '# systemd would log each start and each end.',
    'LogLevelMax=notice',
    'SyslogLevel=notice',
    'Nice=19',
    'ProtectSystem=strict',
  ])
}

export function backlogTimer(cluster: Cluster, node: Node): string {
  return backupTimerText(cluster, node, { what: backlogCheck, firstS: 15, everyS: 10, accuracyS: 1 })
}

const backlogCheck = "check of the journal's backlog"
