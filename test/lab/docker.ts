import { join } from 'node:path'

import { lab } from './hosts.ts'
import { composeProgram } from './needs/read-machine.mjs'
import { LabError, mustRun, run, type Ran } from './process.ts'
import { currentSuite, suites, type Suite } from './suites.ts'

const root = join(import.meta.dirname, '../..')

export async function engineAnswers(): Promise<boolean> {
  const { code, stdout } = await run('docker', ['version', '--format', '{{.Server.Version}}'], { timeoutMs: 15_000 })
  return code === 0 && stdout.trim() !== ''
}

/** Runs docker compose with the lab's file and the settings for this machine's version of cgroups. */
export async function compose(args: string[], image?: string, more: string[] = []): Promise<string> {
  const program = composeProgram()
  if (program === undefined) throw new LabError('docker compose (or docker-compose) is missing: install it')
  const files = [...new Set(['docker-compose.test.yml', ...(await cgroupFiles(currentSuite())), ...more])]
  const { LAB_DISK } = process.env
  if (LAB_DISK) files.push('test/lab/disk.yml')
  const [name = '', ...first] = program
  const all = [...first, '-p', lab.LAB_PROJECT, ...files.flatMap((file) => ['-f', file]), ...args]
  return mustRun(name, all, { cwd: root, env: { ...lab, LAB_IMAGE: image, LAB_DISK } })
}

/** Returns the compose files with which this suite boots on this machine. Throws if it cannot boot here. */
export async function cgroupFiles(suite: Suite): Promise<string[]> {
  const version = await mustRun('docker', ['info', '--format', '{{.CgroupVersion}}'])
  if (version.trim() === '2') return ['test/lab/cgroup-v2.yml']
  const { cgroupV1 } = suites[suite]
  if (cgroupV1 === 'fails')
    throw new LabError(`the systemd of ${suite} needs cgroup v2, but this machine has cgroup v1`)
  return ['test/lab/cgroup-v1.yml', ...(cgroupV1 === 'forced' ? ['test/lab/cgroup-v1-forced.yml'] : [])]
}

/** Returns the lab's containers with their states, in Docker's words (running, exited, paused…). */
export async function containers(): Promise<Map<string, string>> {
  const filter = `label=com.docker.compose.project=${lab.LAB_PROJECT}`
  const { code, stdout } = await docker(['ps', '-a', '--filter', filter, '--format', '{{.Names}} {{.State}}'])
  if (code !== 0) throw new LabError('no Docker engine answers: npm run lab -- up starts one if it can')
  const rows = stdout.split('\n').filter((line) => line !== '')
  return new Map(rows.map((line) => [line.split(' ')[0] ?? '', line.split(' ')[1] ?? '']))
}

export function docker(args: string[], input?: string): Promise<Ran> {
  return run('docker', args, input === undefined ? {} : { input })
}
