import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { backupSettings } from '#features/backups/job/texts.ts'
import type { BackupOptions } from '#inventory/define.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { run } from '../../../../lab/process.ts'
import { cluster } from '../../../../unit/observe/samples.ts'
import { temporaryFolder } from '../../../../unit/steps/local-script.ts'

const library = ['info/catalog.sh', '../journal/job/segments.sh', 'job/copy.sh']
  .map((path) => shellFile(import.meta.url, `../../../../../src/features/backups/${path}`))
  .join('\n')
const nameAt = (hour: number): string => `2026-01-01T0${hour}-00-00Z-node1`
const segment = (after: number, last: number): string => `aa-${after}-${last}-1-1-${'0'.repeat(16)}-node1.journal.gz`

/** Runs the copies of a job on a host with a copied backup, two that are not copied yet, and a suspect one. */
async function copyAll(backup: BackupOptions) {
  const home = await temporaryFolder(onTestFinished)
  const folder = join(home, 'aa')
  mkdirSync(join(folder, 'journal'), { recursive: true })
  for (const [hour, line] of ['copied=yes', '', '', 'suspect=yes'].entries()) {
    writeFileSync(join(folder, `${nameAt(hour)}.db`), '')
    writeFileSync(join(folder, `${nameAt(hour)}.info`), `revision=${10 * hour}\n${line}\n`)
  }
  for (const name of [segment(0, 5), segment(5, 25)]) writeFileSync(join(folder, 'journal', name), '')
  const of = clusterOn({ ...cluster({ backup }), name: 'prod' }, 'node1')
  const script = `set -eu
${backupSettings(of, of.nodes[0]!)}
${library}
fail() { printf 'failed: %s\\n' "$1"; exit 1; }
quietly() { "$@"; }
utc() { echo now; }
folder=$PWD/aa cluster_id=aa
copy_all "$folder"`
  const ran = await run('sh', ['-c', script], { cwd: home, timeoutMs: 20_000 })
  const copied = [1, 2].filter((hour) => readFileSync(join(folder, `${nameAt(hour)}.info`), 'utf8').includes('copied='))
  return { ...ran, copied, home, hidden: readdirSync(folder).filter((name) => name.startsWith('.')) }
}

test('{directory} has all new backups at once, with their descriptions and the journal after them', async () => {
  const ran = await copyAll({ journal: '1m', copyWith: ['ls', '{directory}'] })
  const backups = [1, 2].flatMap((hour) => [`prod-${nameAt(hour)}.db`, `prod-${nameAt(hour)}.info`])
  expect(ran.stderr.trim().split('\n')).toEqual([...backups, `prod-${segment(5, 25)}`])
  expect(ran).toMatchObject({ code: 0, copied: [1, 2], hidden: [] })
})

test('without a journal, a description in {directory} says so, and {file} is only ever a database', async () => {
  const { home } = await copyAll({ copyWith: ['cp', '-r', '{directory}', 'out'] })
  expect(readFileSync(join(home, `out/prod-${nameAt(2)}.info`), 'utf8')).toMatch(/cluster_id=aa\njournal=no\n$/)
  const { stderr } = await copyAll({ copyWith: ['basename', '{file}'] })
  expect(stderr).toBe(`${nameAt(2)}.db\n${nameAt(1)}.db\n`)
})

test('a script beside {file} keeps its own variable of that name', async () => {
  const { stderr } = await copyAll({ copyWith: ['sh', '-c', 'directory=own; echo "${directory}"', '{file}'] })
  expect(stderr).toBe('own\nown\n')
})

test.each(['{file}', '{directory}'])('a failure with %s is told in the words of the program', async (word) => {
  const ran = await copyAll({
    copyWith: ['sh', '-c', String.raw`printf 'no repository\n\nat C:\\new' >&2; exit 7`, word],
  })
  expect(ran.stdout).toMatch(/^failed: copyWith could not copy .*: no repository at C:\\new \(exit code 7\)\n$/)
  expect(ran).toMatchObject({ code: 1, copied: [], hidden: [] })
})

test('a program that the command leaves running does not hold up the job', async () => {
  const waitsForEnd = 'while [ -d "$PWD" ]; do sleep 0.1; done &'
  expect(await copyAll({ copyWith: ['sh', '-c', waitsForEnd, '{file}'] })).toMatchObject({ code: 0, copied: [1, 2] })
})
