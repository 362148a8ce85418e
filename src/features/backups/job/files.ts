import type { FeatureFile, FeatureFiles } from '#deployed/feature-files.ts'
import { backlogJob, backlogService, backlogTimer, journalJob, journalService, journalTimer } from './journal-texts.ts'
import { enabledBy, jobLayoutOf } from './layout.ts'
import { backupJob, backupService, backupSettings, backupTimer, restoreTest, testService, testTimer } from './texts.ts'

/** The files of the jobs that save and test backups, and of the job that saves the journal. */
export const jobFiles: FeatureFiles = {
  step: 'backups',
  what: 'the timers for backups',
  withoutSecrets: 'backup.secrets are neither checked nor installed, so copies of backups may fail',
  secretPaths(cluster) {
    const { settings, secrets, cache } = jobLayoutOf(cluster)
    return [settings, secrets, cache]
  },
  list(cluster) {
    const layout = jobLayoutOf(cluster)
    const saves = cluster.backup !== undefined
    const tests = cluster.backup?.testS !== undefined
    const journals = cluster.backup?.journalS !== undefined
    const secrets = Object.entries(cluster.backup?.secrets ?? {})
    return [
      { kind: 'script', path: layout.job, mode: 0o700, isDesired: saves, text: backupJob },
      { kind: 'text', path: layout.settings, mode: 0o600, isDesired: saves, text: backupSettings },
      ...secrets.map(([name, source]): FeatureFile => ({ kind: 'secret', path: `${layout.secrets}/${name}`, source })),
      { kind: 'text', path: layout.service, mode: 0o644, isDesired: saves, text: backupService },
      { kind: 'text', path: layout.timer, mode: 0o644, isDesired: saves, text: backupTimer },
      { kind: 'link', path: enabledBy(layout.timer) },
      { kind: 'script', path: layout.test, mode: 0o700, isDesired: tests, text: restoreTest },
      { kind: 'text', path: layout.testService, mode: 0o644, isDesired: tests, text: testService },
      { kind: 'text', path: layout.testTimer, mode: 0o644, isDesired: tests, text: testTimer },
      { kind: 'link', path: enabledBy(layout.testTimer) },
      { kind: 'script', path: layout.journal, mode: 0o700, isDesired: journals, text: journalJob },
      { kind: 'text', path: layout.journalService, mode: 0o644, isDesired: journals, text: journalService },
      { kind: 'text', path: layout.journalTimer, mode: 0o644, isDesired: journals, text: journalTimer },
      { kind: 'link', path: enabledBy(layout.journalTimer) },
      { kind: 'script', path: layout.backlog, mode: 0o700, isDesired: journals, text: backlogJob },
      { kind: 'text', path: layout.backlogService, mode: 0o644, isDesired: journals, text: backlogService },
      { kind: 'text', path: layout.backlogTimer, mode: 0o644, isDesired: journals, text: backlogTimer },
      { kind: 'link', path: enabledBy(layout.backlogTimer) },
    ]
  },
}
