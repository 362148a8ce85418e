import { execFile } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'

import { quote } from '#base/quote.ts'
import { program } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, stateFiles, type NodeName } from '../../lab/lab.ts'
import { newestRelease, secondNewestRelease } from '../../lab/releases/versions.ts'
import { listedMembers, nodesOf } from '../members/members.ts'
import { fetchTarball } from '../support/site.ts'

interface Step {
  name?: string
  if?: string
  env?: Record<string, string>
  run?: string
}

const workflow = readFileSync(new URL('../../../docs/examples/plan-and-apply-github.yml', import.meta.url), 'utf8')
// The steps without a name check the repository out, and install Node.js and the program.
const steps = (parse(workflow) as { jobs: { etcd: { steps: Step[] } } }).jobs.etcd.steps.filter(({ name }) => name)

const timeout = 400_000
const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-ci-'))

beforeAll(async () => {
  await labReset(['node1', 'node2', 'node3', 'node4'])
  mkdirSync(join(folder, 'bin'))
  const launcher = `#!/bin/sh\nexec ${quote(process.execPath)} ${quote(program)} "$@"\n`
  writeFileSync(join(folder, 'bin', 'etcd-deploy'), launcher, { mode: 0o755 })
}, timeout)
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** Runs the job as GitHub does: in a new checkout, on a new runner. */
async function runJob(event: 'pull_request' | 'push', version: string, nodes: NodeName[]) {
  const [checkout, temp] = ['checkout-', 'temp-'].map((name) => mkdtempSync(join(folder, name))) as [string, string]
  const values = { cluster: 'test', version, nodes: nodesOf(...nodes), binaries: { file: await fetchTarball(version) } }
  const access = [...workflow.matchAll(/^# {5}(.*)$/gm)].map(([, line]) => line).join('\n')
  const inventory = `export default {\n${JSON.stringify(values, undefined, 2).slice(2, -2)},\n${access}\n}\n`
  writeFileSync(join(checkout, 'inventory.ts'), inventory)
  copyFileSync(stateFiles.knownHosts, join(checkout, 'known_hosts'))
  const expressions: Record<string, string> = {
    'secrets.DEPLOY_KEY': readFileSync(stateFiles.key, 'utf8').trimEnd(),
    'secrets.ETCD_STATE_PASSPHRASE': 'gravel-oyster-plank-mimic-tundra-violet-crank',
    'runner.temp': temp,
  }
  const runner = {
    ...process.env,
    PATH: `${join(folder, 'bin')}:${process.env['PATH']}`,
    XDG_STATE_HOME: join(temp, 'state'),
    RUNNER_TEMP: temp,
    GITHUB_STEP_SUMMARY: join(temp, 'summary'),
  }
  const conditions: Record<string, boolean> = { "github.event_name == 'push'": event === 'push', 'always()': true }
  for (const { if: condition = 'always()', env = {}, run = '' } of steps) {
    expect(conditions).toHaveProperty([condition])
    if (!conditions[condition]) continue
    const ofStep = Object.entries(env).map(([name, value]): [string, string] => [
      name,
      value.replace(/\$\{\{ (\S+) \}\}/, (_, expression: string) => expressions[expression] ?? ''),
    ])
    const options = { cwd: checkout, env: { ...runner, ...Object.fromEntries(ofStep) } }
    const failure = await new Promise<string | undefined>((resolve) => {
      execFile('bash', ['--noprofile', '--norc', '-eo', 'pipefail', '-c', run], options, (error, stdout, stderr) =>
        resolve(error === null ? undefined : stdout + stderr),
      )
    })
    if (failure !== undefined) return { failure }
  }
  return { summary: readFileSync(runner.GITHUB_STEP_SUMMARY, 'utf8') }
}

const memberNames = async (): Promise<string[]> => (await listedMembers('node1')).map(({ name }) => name).toSorted()
const summaryWith = (pattern: RegExp) => ({ summary: expect.stringMatching(pattern) as string })
const three: NodeName[] = ['node1', 'node2', 'node3']

test('the first merge creates the cluster', { timeout }, async () => {
  expect(await runJob('push', secondNewestRelease, three)).toEqual(summaryWith(/start the member/))
  await hostOutput('node1', 'etcdctl put kept yes')
})

test('a pull request with a new version and a new node is planned, and its merge applied', { timeout }, async () => {
  const planned = summaryWith(/node\d twice[^]*etcd-deploy upgrade\n +etcd-deploy member add node4\n/)
  expect(await runJob('pull_request', newestRelease, [...three, 'node4'])).toEqual(planned)
  expect(await memberNames()).toEqual(three)
  expect(await runJob('push', newestRelease, [...three, 'node4'])).toEqual(planned)
  expect(await memberNames()).toEqual([...three, 'node4'])
  expect(await hostOutput('node1', 'etcdctl endpoint status')).toContain(newestRelease)
  expect(await hostOutput('node4', 'etcdctl get kept --print-value-only')).toBe('yes\n')
})

test('the merge of a deleted node removes its member, and cleans its host up', { timeout }, async () => {
  expect(await runJob('push', newestRelease, three)).toEqual(summaryWith(/etcd-deploy member remove node4\n/))
  expect(await memberNames()).toEqual(three)
  expect(await hostOutput('node4', 'systemctl is-active etcd || :')).toBe('inactive\n')
})

test('the job leaves a downgrade to a person', { timeout }, async () => {
  const { failure } = await runJob('push', secondNewestRelease, three)
  expect(failure).toContain(`Run: etcd-deploy upgrade ${secondNewestRelease}`)
  expect(await hostOutput('node1', 'etcdctl endpoint status')).toContain(newestRelease)
})
