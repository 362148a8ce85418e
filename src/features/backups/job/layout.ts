import type { Cluster } from '#inventory/model.ts'

/** The paths of the jobs that save and test backups on a host. */
export interface JobLayout {
  dir: string
  job: string
  settings: string
  /** The directory with the secrets of `copyWith`. */
  secrets: string
  /** The home directory of `copyWith`. */
  cache: string
  service: string
  timer: string
  /** The job that tests whether a backup can be restored. */
  test: string
  testService: string
  testTimer: string
  /** The job that saves the changes since its last run. */
  journal: string
  journalService: string
  journalTimer: string
  /** The job that starts the journal early if many revisions wait. */
  backlog: string
  backlogService: string
  backlogTimer: string
}

export function jobLayoutOf({ paths, service }: Pick<Cluster, 'paths' | 'service'>): JobLayout {
  // A separate directory beside `config`, because it may hold secrets of other programs.
  const dir = `${paths.config}-backup`
  const unit = `/etc/systemd/system/${service.name}-backup`
  return {
    dir,
    job: `${dir}/job.sh`,
    settings: `${dir}/settings`,
    secrets: `${dir}/secrets`,
    cache: `/var/cache/${service.name}-backup`,
    service: `${unit}.service`,
    timer: `${unit}.timer`,
    test: `${dir}/test.sh`,
    testService: `${unit}-test.service`,
    testTimer: `${unit}-test.timer`,
    journal: `${dir}/journal.sh`,
    journalService: `${unit}-journal.service`,
    journalTimer: `${unit}-journal.timer`,
    backlog: `${dir}/backlog.sh`,
    backlogService: `${unit}-backlog.service`,
    backlogTimer: `${unit}-backlog.timer`,
  }
}

/** The link with which systemd starts a timer at boot. */
export function enabledBy(timer: string): string {
  return timer.replace(/[^/]+$/, 'timers.target.wants/$&')
}
