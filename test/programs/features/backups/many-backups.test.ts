import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'

import { expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { parseBackups } from '#features/past/backups/parse-backups.ts'
import type { Cluster } from '#inventory/model.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

const listing = shellFile(import.meta.url, '../../../../src/features/past/backups/list-backups.sh')
const job = [
  shellFile(import.meta.url, '../../../../src/features/backups/info/catalog.sh'),
  shellFile(import.meta.url, '../../../../src/features/backups/job/retention.sh'),
  shellFile(import.meta.url, '../../../../src/features/backups/job/metrics.sh'),
  'directory=$1 folder=$1/a cluster=test node=node1 keep_last=1000 keep_daily=2 keep_weekly=2 hold_days=100',
  'remove_old "$folder"; metrics_text "$folder"; expendable',
].join('\n')

test.each([
  ['the list', listing],
  ['the job', job],
])('%s starts no more processes for more backups', async (_, text) => {
  const processesFor = async (count: number): Promise<number> => {
    const directory = await withBackups(count)
    const programs = await temporaryFolder(onTestFinished)
    const counting = `echo >>'${programs}/calls'; PATH=\${PATH#*:} exec "\${0##*/}" "$@"`
    const names = ['cat', 'cut', 'date', 'grep', 'head', 'ls', 'sed', 'sort', 'stat', 'tail', 'tr']
    await putPrograms(programs, Object.fromEntries(names.map((name) => [name, counting])))
    const { code, stderr } = await runHere({ text, args: argumentsFor(directory) }, programs)
    expect(code, stderr).toBe(0)
    return readFileSync(`${programs}/calls`).length
  }
  expect(await processesFor(90)).toBe(await processesFor(30))
})

test('the list keeps descriptions apart that are empty, or lack their last line end', async () => {
  const directory = await withBackups(3)
  writeFileSync(`${directory}/a/${nameAt(3)}.info`, 'revision=7')
  writeFileSync(`${directory}/a/${nameAt(2)}.info`, '')
  const { stdout } = await runHere({ text: listing, args: argumentsFor(directory) })
  expect(backupsIn(stdout)).toMatchObject([
    { name: nameAt(3), revision: 7, suspect: null },
    { name: nameAt(2), suspect: 'its description is damaged' },
    { name: nameAt(1), revision: 999, suspect: null },
  ])
})

test('the list leaves out a backup that is removed meanwhile, and fails on one that cannot be read', async () => {
  const directory = await withBackups(3)
  const programs = await temporaryFolder(onTestFinished)
  const removed = `${directory}/a/${nameAt(2)}`
  await putPrograms(programs, {
    tail: `[ "$1" != -v ] || rm -f '${removed}.db' '${removed}.info'; PATH=\${PATH#*:} exec tail "$@"`,
  })
  const script = { text: listing, args: argumentsFor(directory) }
  const { code, stdout } = await runHere(script, programs)
  expect([code, ...backupsIn(stdout).map(({ name }) => name)]).toEqual([0, nameAt(3), nameAt(1)])

  writeFileSync(`${removed}.db`, '')
  mkdirSync(`${removed}.info`)
  const failed = await runHere(script)
  expect(failed.code).not.toBe(0)
  expect(failed.stderr).toContain(`${removed}.info`)
})

test('the job takes no text in a description for a field, a backup or a pattern', async () => {
  const directory = await withBackups(3)
  writeFileSync(`${directory}/a/${nameAt(1)}.info`, 'revision=999\nuncompared=a |suspect=b * ==> c.info <==\n')
  const text = `${job} >/dev/null; echo; good_by_revision "$folder"`
  const { stdout } = await runHere({ text, args: [directory] })
  expect(stdout.split('\n\n').at(-1)?.trim().split('\n')).toEqual([1, 2, 3].map(nameAt))
})

test('the job keeps descriptions apart if tail puts their names in quotes', async () => {
  const directory = await withBackups(3)
  writeFileSync(`${directory}/a/${nameAt(2)}.info`, 'revision=998\nsuspect=damaged\n')
  const programs = await temporaryFolder(onTestFinished)
  await putPrograms(programs, { tail: `PATH=\${PATH#*:}; tail "$@" | sed "s/^==> \\(.*\\) <==/==> '\\1' <==/"` })
  const text = `${job} >/dev/null; echo; good_by_revision "$folder"`
  const { stdout } = await runHere({ text, args: [directory] }, programs)
  expect(stdout.split('\n\n').at(-1)?.trim().split('\n')).toEqual([1, 3].map(nameAt))
})

const nowMs = Date.now()

function nameAt(daysAgo: number): string {
  return `${new Date(nowMs - daysAgo * 86_400_000).toISOString().slice(0, 19).replaceAll(':', '-')}Z-node1`
}

/** Returns a directory with one backup for each day. */
async function withBackups(count: number): Promise<string> {
  const directory = await temporaryFolder(onTestFinished)
  mkdirSync(`${directory}/a`)
  for (let days = 1; days <= count; days++) {
    writeFileSync(`${directory}/a/${nameAt(days)}.db`, '')
    writeFileSync(`${directory}/a/${nameAt(days)}.info`, `revision=${1000 - days}\nkeys=20\n`)
  }
  return directory
}

function argumentsFor(directory: string): string[] {
  return [directory, `${directory}/data`, '', 'etcd-deploy-test']
}

function backupsIn(output: string) {
  return parseBackups({ nodes: [] } as unknown as Cluster, 'node1', output, nowMs).backups
}
