import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished, vi } from 'vitest'
import { parse, stringify } from 'yaml'

import type { Rule } from '#features/monitoring/alert.ts'
import type { dashboardOf } from '#features/monitoring/dashboard.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { run } from '../../lab/process.ts'
import { unpackedPackages } from '../../lab/releases/unpacked.ts'
import type { Site } from '../support/site.ts'

/** Debian's Prometheus, promtool and node_exporter, or the reason why they are not available. */
export function prometheusPackages(): ReturnType<typeof unpackedPackages> {
  return unpackedPackages('prometheus', ['prometheus', 'prometheus-node-exporter'])
}

async function programOf(name: string): Promise<string> {
  const unpacked = await prometheusPackages()
  if ('reason' in unpacked) throw new Error(unpacked.reason)
  return join(unpacked.folder, 'usr/bin', name)
}

export async function promtool(args: string[], input = ''): Promise<void> {
  const { code, stdout, stderr } = await run(await programOf('promtool'), args, { input })
  expect(code, stdout + stderr).toBe(0)
}

/** Runs `monitoring`, and lets promtool check its files. */
export async function writeMonitoring(site: Site): Promise<{ out: string; rules: Rule[]; panels: string[] }> {
  const out = join(site.folder, 'monitoring')
  await output(site, 'monitoring', '--out', out)
  await promtool(['check', 'config', '--lint-fatal', join(out, 'etcd-scrape.yml')])
  const { panels } = JSON.parse(readFileSync(join(out, 'etcd-dashboard.json'), 'utf8')) as ReturnType<
    typeof dashboardOf
  >
  const { groups } = parse(readFileSync(join(out, 'etcd-rules.yml'), 'utf8')) as { groups: [{ rules: Rule[] }] }
  return { out, rules: groups[0].rules, panels: panels.flatMap(({ targets }) => targets.map(({ expr }) => expr)) }
}

/** Runs Prometheus with the files of `monitoring` and a node_exporter until the test ends. It scrapes every second. */
export async function watch(site: Site) {
  const { out, rules, panels } = await writeMonitoring(site)
  const textfiles = join(site.folder, 'textfiles')
  mkdirSync(textfiles)
  const exporter = await serve('prometheus-node-exporter', [
    '--collector.disable-defaults',
    '--collector.textfile',
    `--collector.textfile.directory=${textfiles}`,
  ])
  const { scrape_configs: jobs } = parse(readFileSync(join(out, 'etcd-scrape.yml'), 'utf8')) as {
    scrape_configs: object[]
  }
  jobs.push({ job_name: 'node', static_configs: [{ targets: [exporter] }] })
  const file = join(out, 'prometheus.yml')
  writeFileSync(file, stringify({ scrape_configs: jobs.map((job) => ({ ...job, scrape_interval: '1s' })) }))
  const address = await serve('prometheus', [`--config.file=${file}`, `--storage.tsdb.path=${join(out, 'data')}`])

  async function query(expression: string): Promise<Labels[]> {
    const answer = await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(expression)}`)
    if (!answer.ok) throw new Error(`${expression}: ${await answer.text()}`)
    return ((await answer.json()) as { data: { result: { metric: Labels }[] } }).data.result.map(({ metric }) => metric)
  }
  /** The alerts whose expressions are true, such as `etcdNoLeader node1`. `window` replaces their ranges of several minutes. */
  async function alerts(window = '$&'): Promise<string[]> {
    const firing = rules.map(async ({ alert, expr }) =>
      (await query(expr.replaceAll(/\[\d+m]/g, window))).map(({ member, peer }) =>
        [alert, member, peer].join(' ').trim(),
      ),
    )
    return [...new Set((await Promise.all(firing)).flat())].toSorted()
  }
  async function publish(name: string, text: string): Promise<void> {
    await promtool(['check', 'metrics'], text)
    writeFileSync(join(textfiles, 'new'), text)
    renameSync(join(textfiles, 'new'), join(textfiles, `${name}.prom`))
  }
  await expect.poll(() => query('count_over_time(etcd_server_has_leader[1m]) > 2'), patiently).toHaveLength(3)
  return {
    rules,
    panels,
    query,
    alerts,
    publish,
    cron: async () => publish('etcd', await output(site, 'status', '--metrics')),
    expectAlerts: (names: string[], window?: string) =>
      expect.poll(() => alerts(window), patiently).toEqual(expect.arrayContaining(names)),
  }
}

type Labels = Record<string, string | undefined>

export const patiently = { timeout: 150_000, interval: 1000 }

async function output({ file, env }: Site, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runEtcdDeploy([...args, '-i', file], { env, timeoutMs: 90_000 })
  expect(code, stderr).toBe(0)
  return stdout
}

/** Starts a server on a free port of the loopback address, and returns this address. */
async function serve(name: string, args: string[]): Promise<string> {
  const child = spawn(await programOf(name), ['--web.listen-address=127.0.0.1:0', ...args], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  const closed = once(child, 'close')
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await closed
  })
  let log = ''
  child.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()))
  return vi.waitFor(() => /"Listening on" address=(\S+)/.exec(log)?.[1] ?? expect.fail(log), 30_000)
}
