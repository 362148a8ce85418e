import { goDuration } from '#base/duration.ts'
import { layoutOf } from '#deployed/layout.ts'
import { backupsOffLine } from '#deployed/member-env.ts'
import type { BackupOptions } from '#inventory/define.ts'
import type { Cluster } from '#inventory/model.ts'
import { defaultBackupDirectory } from '#inventory/rules/backup.ts'
import type { ReachedHost } from '#observe/state.ts'
import { jobLayoutOf } from './layout.ts'

/**
 * Returns the `backup` of the inventory from which the files of this host were generated: the reverse of texts.ts. Each
 * secret gets a file in the directory `secrets`, as the host does not know its source. Default values are left out.
 * Returns false if backups are off, and undefined if the host has no job, or the default one.
 */
export function backupOptionsOn(cluster: Cluster, { files }: ReachedHost): BackupOptions | false | undefined {
  if (files.get(layoutOf(cluster).env)?.text?.includes(backupsOffLine) === true) return false
  const layout = jobLayoutOf(cluster)
  const interval = (timer: string): string | undefined => {
    const seconds = Number(/^OnUnitActiveSec=(\d{1,9})s$/m.exec(files.get(timer)?.text ?? '')?.[1])
    return seconds > 0 ? (seconds % 86_400 === 0 ? `${seconds / 86_400}d` : goDuration(seconds * 1000)) : undefined
  }
  const [every, journal, test] = [layout.timer, layout.journalTimer, layout.testTimer].map(interval)
  const text = files.get(layout.settings)?.text
  if (every === undefined || text === undefined) return undefined
  const value = (name: string): string => new RegExp(`^${name}='([^'\\n]*)'$`, 'm').exec(text)?.[1] ?? ''
  if (value('is_default') !== '') return undefined
  const keep = {
    last: Number(value('keep_last')),
    daily: Number(value('keep_daily')),
    weekly: Number(value('keep_weekly')),
  }
  const directory = value('directory')
  const metricsDirectory = value('metrics').replace(/\/[^/]*$/, '')
  const secrets = value('secrets').match(/(?<!\S)\w[\w.-]*(?!\S)/g) ?? []
  const command = value('copies') === '' ? undefined : /^copy_with\(\) \{ quietly (.*); \}$/ms.exec(text)?.[1]
  return {
    every,
    ...(Object.values(keep).join() !== defaultKeep && { keep }),
    ...(journal !== undefined && { journal }),
    ...(test !== undefined && test !== '7d' && { test }),
    ...(directory !== defaultBackupDirectory(cluster.service.name) && { directory }),
    ...(metricsDirectory !== '/var/lib/prometheus/node-exporter' && { metricsDirectory }),
    ...(command !== undefined && { copyWith: parseCopyCommand(command, layout.secrets) }),
    ...(secrets.length > 0 && {
      secrets: Object.fromEntries(secrets.map((name) => [name, { file: `secrets/${name}` }])),
    }),
  }
}

/** The defaults of `last`, `daily` and `weekly`. */
const defaultKeep = '8,14,8'

/** Splits a quoted shell command into its words, with the placeholders such as `{file}` put back. */
function parseCopyCommand(command: string, secrets: string): string[] {
  const part = /'([^']*)'|"\$(file|name|outgoing)"|\\'/g
  const words = command.match(new RegExp(`(?:${part.source})+`, 'g')) ?? []
  return words.map((word) =>
    word.replaceAll(part, (_, text?: string, placeholder?: string) => {
      if (placeholder !== undefined) return placeholder === 'outgoing' ? '{directory}' : `{${placeholder}}`
      return text === secrets ? '{secrets}' : (text ?? "'")
    }),
  )
}
