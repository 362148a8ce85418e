import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'

import { expect, onTestFinished, test } from 'vitest'

const script = join(import.meta.dirname, '../../../../src/features/diagnose/collect/log-files.sh')
const startS = Date.parse('2029-12-31T23:58:00Z') / 1000
const stamp = (second: number): string => new Date(1000 * (startS + second)).toISOString()
const down = (from: number, to: number): number[] => Array.from({ length: from - to + 1 }, (_, at) => from - at)
const ofPod = (second: number): string => `${stamp(second)} stderr F line ${second}`
const local = (second: number): string =>
  `{"level":"info","ts":"${stamp(second + 7200).replace('Z', '+0200')}","msg":"line ${second}"}`

test.skipIf(process.platform !== 'linux').each([
  ['the kubelet', ofPod, ['9.log.20291231-235940.gz', '9.log', '10.log']],
  ['logrotate', local, ['my etcd.log.2.gz', 'my etcd.log.1', 'my etcd.log']],
  ['etcd', local, ['my etcd-2029-12-31T23-59-40.000.log', 'my etcd-2030-01-01T00-01-20.000.log.gz', 'my etcd.log']],
])('a period is read from the files that %s has rotated', (_, line, names) => {
  const folder = mkdtempSync(join(tmpdir(), 'log-files-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const [at, name] of [...names.entries()].toReversed()) {
    const text = `${down(100 * at + 99, 100 * at)
      .toReversed()
      .map(line)
      .join('\n')}\npanic: line 999\n`
    writeFileSync(join(folder, name), name.endsWith('.gz') ? gzipSync(text) : text)
  }
  const place = line === ofPod ? ['', join(folder, '*.log')] : [join(folder, 'my etcd.log'), '']
  const read = (since: number, until: number, ...filter: string[]): number[] => {
    const args = [script, ...place, `${startS + since}`, `${startS + until}`, '1000', ...filter]
    const output = execFileSync('sh', args, { encoding: 'utf8', env: { ...process.env, LC_ALL: 'C', TZ: 'EET-2' } })
    return output.match(/(?<=line )\d+/g)?.map(Number) ?? []
  }
  expect(read(50, 250, 'cat')).toEqual(down(250, 50))
  expect(read(10, 20, 'cat')).toEqual(down(20, 10))
  expect(read(400, 500, 'cat')).toEqual([299])
  expect(read(-20, -10, 'cat')).toEqual([])
  expect(read(0, 300, 'grep', 'line 77')).toEqual([77])
})
