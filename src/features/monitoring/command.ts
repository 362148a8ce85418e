import { readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'

import { stringify } from 'yaml'

import { writeFiles } from '#base/durable-files.ts'
import { exitCode, type ExitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { notConfirmed } from '#session/confirm.ts'
import { withLocalSession, type LocalSession } from '#session/local-session.ts'
import type { CommonOptions } from '#session/options.ts'
import { rulesOf } from './alert.ts'
import { writeCertificates } from './certificates.ts'
import { dashboardOf } from './dashboard.ts'
import { memberAlerts } from './member-alerts.ts'
import { addMetricsPort } from './metrics-port.ts'
import { limitedDelivery, prometheusKeyWarnings } from './prometheus-key.ts'
import { needsKey, scrapeJob, scrapeTarget } from './scrape.ts'
import { statusAlerts } from './status-alerts.ts'

export interface MonitoringOptions extends CommonOptions {
  out: string
  dir?: string
}

/**
 * Writes the scrape configuration and the alert rules for Prometheus, and a dashboard for Grafana, to `--out`. `--dir`
 * is the directory in which Prometheus will find these files.
 */
export function monitoring(options: MonitoringOptions): Promise<ExitCode> {
  return withLocalSession(options, async (session) => {
    const { printNote, store } = session
    const out = resolve(options.out)
    const dir = options.dir ?? out
    const mark = `Written by etcd-deploy monitoring for cluster ${session.cluster.name}; the next run replaces it.`
    await confirmForeign(session, out, mark)
    // A client key would also open the data. So offer a metrics port instead, unless the inventory delivers a key
    // without rights to Prometheus.
    const addsPort = needsKey(session.cluster) && limitedDelivery(session.cluster) === undefined
    const cluster = addsPort ? await addMetricsPort(session) : session.cluster
    const targets = cluster.nodes.map((node) => scrapeTarget(cluster, node))
    const tls = targets.some(({ scheme }) => scheme === 'https')
      ? await writeCertificates(session, out, dir)
      : undefined
    // Prometheus reads rule_files as patterns.
    const pattern = join(dir, names.rules).replaceAll(/[?[\\]/g, '\\$&')
    const scrape = { rule_files: [pattern], scrape_configs: [scrapeJob(cluster, targets, tls)] }
    const rules = rulesOf(cluster.name, [...memberAlerts(cluster), ...statusAlerts(cluster)])
    const files = Object.entries({
      [names.scrape]: `# ${mark}\n${yamlText(scrape)}`,
      [names.rules]: `# ${mark}\n# ${credit}\n${yamlText({ groups: [{ name: `etcd-${cluster.name}`, rules }] })}`,
      [names.dashboard]: `${JSON.stringify({ description: mark, ...dashboardOf(cluster) }, undefined, 2)}\n`,
    })
    writeFiles(files.map(([name, content]) => ({ path: join(out, name), content, publicMode: 0o644 })))
    printNote(`${out}: ${Object.values(names).join(', ')}`)
    printNote(`Prometheus scrapes ${targets.map(({ scheme, address }) => `${scheme}://${address}`).join(', ')}`)
    if (cluster.backup === undefined) printNote('backups are off, so no alert watches them')
    if (addsPort)
      printNote(
        `next: let only Prometheus reach port ${cluster.metricsPort} in your firewall, and open it with a restart of one member at a time: ${suggest`up`}`,
      )
    printNote(`next: add the entries of ${names.scrape} to prometheus.yml, and let its user read ${dir}`)
    printNote(
      `next: for the result of status, alarms and certificates, run ${suggest`status --metrics`} from cron (${manual('docs/monitoring.md')})`,
    )
    for (const { message, next } of prometheusKeyWarnings(cluster, store, new Date()))
      printNote(`next: ${message}. Give Prometheus the new files, ${next.at(-1)}`)
    return exitCode.done
  })
}

const names = { scrape: 'etcd-scrape.yml', rules: 'etcd-rules.yml', dashboard: 'etcd-dashboard.json' }

const credit =
  'Based on the alerts of the etcd authors: https://github.com/etcd-io/etcd/tree/main/contrib/mixin (Apache-2.0)'

/** Prometheus reads YAML 1.1, in which a name such as `no` needs quotes. */
function yamlText(value: object): string {
  return stringify(value, { version: '1.1', lineWidth: 0 })
}

/** Asks before overwriting a file without our mark, which may hold the user's rules or those of another cluster. */
async function confirmForeign({ ask }: LocalSession, out: string, mark: string): Promise<void> {
  for (const name of Object.values(names)) {
    const path = join(out, name)
    // A file that cannot be read, usually because it does not exist, needs no question.
    if ((await readFile(path, 'utf8').catch(() => mark)).includes(mark)) continue
    const question = `etcd-deploy did not write ${path} for this cluster. Overwrite?`
    if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
  }
}
