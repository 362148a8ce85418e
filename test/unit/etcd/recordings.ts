import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Output of etcdctl and /metrics from real clusters: one member with a full quota, and three with a learner or with one or two down. */
export interface Recording {
  exit: number
  stdout: string
  stderr?: string
}

const folder = join(import.meta.dirname, 'fixtures')

export const recordedVersions = readdirSync(folder).map((file) => file.replace(/\.json$/, ''))

export function recording(version: string, name: string): Recording {
  const all = JSON.parse(readFileSync(join(folder, `${version}.json`), 'utf8')) as Record<string, Recording>
  const recorded = all[name]
  if (recorded === undefined) throw new Error(`no recording ${name} of etcd ${version}`)
  return recorded
}

export function output(version: string, name: string): string {
  return recording(version, name).stdout
}
