import { shellFile } from '#base/shell-file.ts'
import { managedHeader } from '#deployed/service/unit.ts'
import type { Cluster, HostCluster, Node } from '#inventory/model.ts'
import { jobLayoutOf } from './layout.ts'
import { sandboxForCopies, serviceText, timerText } from './texts.ts'

/** The script that saves the journal. It shares its settings, its directory and its copies with the backups. */
export function journalJob(cluster: Cluster): string {
  return `#!/bin/sh\n${managedHeader(cluster)}\n${job}`
}

const job = shellFile(import.meta.url, '../../journal/job/save.sh')

export function journalService(cluster: HostCluster): string {
  const at = jobLayoutOf(cluster)
  return serviceText(cluster, 'journal', [
    `ExecStart=/bin/sh ${at.journal} ${at.settings}`,
    'TimeoutStartSec=3600s',
    'Nice=19',
    ...sandboxForCopies(cluster),
  ])
}

export function journalTimer(cluster: Cluster, node: Node): string {
  return timerText(cluster, node, { what: 'journal', firstS: 15, everyS: cluster.backup?.journalS ?? 0, accuracyS: 1 })
}

export function backlogJob(cluster: Cluster): string {
  return `#!/bin/sh\n${managedHeader(cluster)}\n${backlog}`
}

const backlog = shellFile(import.meta.url, '../../journal/job/backlog.sh')

export function backlogService(cluster: Cluster): string {
  const at = jobLayoutOf(cluster)
  return serviceText(cluster, backlogCheck, [
    `ExecStart=/bin/sh ${at.backlog} ${at.settings} ${cluster.service.name}-backup-journal`,
    'TimeoutStartSec=infinity',
    '# systemd would log each start and each end.',
    'LogLevelMax=notice',
    'SyslogLevel=notice',
    'Nice=19',
    'ProtectSystem=strict',
  ])
}

export function backlogTimer(cluster: Cluster, node: Node): string {
  return timerText(cluster, node, { what: backlogCheck, firstS: 15, everyS: 10, accuracyS: 1 })
}

const backlogCheck = "check of the journal's backlog"
