import type { FeatureFile, FeatureFiles } from '#deployed/feature-files.ts'
import { backlogJob, backlogService, backlogTimer, journalJob, journalService, journalTimer } from './journal-texts.ts'
import { enabledBy, jobLayoutOf } from './layout.ts'
import { backupJob, backupService, backupSettings, backupTimer, restoreTest, testService, testTimer } from './texts.ts'

/** The files of the jobs that save and test backups, and of the job that saves the journal. */
export const jobFiles: FeatureFiles = {
  step: 'backups',
  what: 'the timers for backups',
  withoutSecrets: 'backup.secrets are neither checked nor installed, so copies of backups may fail',
  list(cluster) {
    const at = jobLayoutOf(cluster)
    const saves = cluster.backup !== undefined
    const tests = cluster.backup?.testS !== undefined
    const journals = cluster.backup?.journalS !== undefined
    const secrets = Object.entries(cluster.backup?.secrets ?? {})
    return [
      { kind: 'script', path: at.job, mode: 0o700, isDesired: saves, text: backupJob },
      { kind: 'text', path: at.settings, mode: 0o600, isDesired: saves, text: backupSettings },
      ...secrets.map(([name, source]): FeatureFile => ({ kind: 'secret', path: `${at.secrets}/${name}`, source })),
      { kind: 'text', path: at.service, mode: 0o644, isDesired: saves, text: backupService },
      { kind: 'text', path: at.timer, mode: 0o644, isDesired: saves, text: backupTimer },
      { kind: 'link', path: enabledBy(at.timer) },
      { kind: 'script', path: at.test, mode: 0o700, isDesired: tests, text: restoreTest },
      { kind: 'text', path: at.testService, mode: 0o644, isDesired: tests, text: testService },
      { kind: 'text', path: at.testTimer, mode: 0o644, isDesired: tests, text: testTimer },
      { kind: 'link', path: enabledBy(at.testTimer) },
      { kind: 'script', path: at.journal, mode: 0o700, isDesired: journals, text: journalJob },
      { kind: 'text', path: at.journalService, mode: 0o644, isDesired: journals, text: journalService },
      { kind: 'text', path: at.journalTimer, mode: 0o644, isDesired: journals, text: journalTimer },
      { kind: 'link', path: enabledBy(at.journalTimer) },
      { kind: 'script', path: at.backlog, mode: 0o700, isDesired: journals, text: backlogJob },
      { kind: 'text', path: at.backlogService, mode: 0o644, isDesired: journals, text: backlogService },
      { kind: 'text', path: at.backlogTimer, mode: 0o644, isDesired: journals, text: backlogTimer },
      { kind: 'link', path: enabledBy(at.backlogTimer) },
    ]
  },
}
