import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'

import { expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

const functions = [
  shellFile(import.meta.url, '../../../../src/features/backups/info/catalog.sh'),
  shellFile(import.meta.url, '../../../../src/features/backups/job/retention.sh'),
].join('\n')

/** Backups are revisions, with `!` if suspect. Segments are `AFTER-LAST`. In the command, `named REVISION` prints the path of a backup. */
async function left(backups: string, segments: string, command: string): Promise<string> {
  const directory = await temporaryFolder(onTestFinished)
  mkdirSync(`${directory}/a/journal`, { recursive: true })
  for (const backup of backups.split(' ')) {
    const name = `${directory}/a/2020-01-01T00-00-${parseInt(backup)}Z-node1`
    writeFileSync(`${name}.db`, Buffer.alloc(1024))
    writeFileSync(`${name}.info`, `revision=${parseInt(backup)}\n${backup.endsWith('!') ? 'suspect=x\n' : ''}`)
  }
  for (const segment of segments.split(' '))
    writeFileSync(
      `${directory}/a/journal/a-${segment}-1-2-0123456789abcdef-node-1.journal.gz`,
      Buffer.alloc(102_400, 1),
    )
  const settings = `directory=$1 folder=$1/a cluster=test; named() { echo "$folder/2020-01-01T00-00-$1Z-node1"; }; sync() { :; }
free_in() { echo $((1000 - $(journal_kib "$folder"))); }; shares_disk() { false; }; reserve_in() { echo 0; }; fail() { exit 1; }`
  const { code, stderr } = await runHere({ text: `${settings}\n${functions}\n${command}`, args: [directory] })
  expect(code, stderr).toBe(0)
  return readdirSync(`${directory}/a/journal`)
    .map((name) => name.split('-').slice(1, 3).join('-'))
    .join(' ')
}

const chain = '10-14 14-18 18-22 22-26 26-34 34-38'

// prettier-ignore
test.each([
  ['the oldest backup', '12 20 30', chain, 'remove "$(named 12)"', '18-22 22-26 26-34 34-38'],
  ['one in the middle', '12 20 30', chain, 'remove "$(named 20)"', '10-14 14-18 18-22 26-34 34-38'],
  ['both', '12 20 30', chain, 'remove "$(named 20)"; remove "$(named 12)"', '26-34 34-38'],
  ['a suspect one', '12 20! 30', chain, 'remove "$(named 20)"', chain],
  ['one before a suspect one', '12 20! 30', chain, 'remove "$(named 12)"', '26-34 34-38'],
  ['one before an idle time', '12 20', '12-20 20-20 20-25', 'remove "$(named 12)"', '20-20 20-25'],
  ['one after which the journal has stopped', '12 50', chain, 'remove "$(named 12)"', '34-38'],
  ['only as many backups as the space demands', '12 20 30', chain, 'give_up_until 550', '18-22 22-26 26-34 34-38'],
  ['no backup, if only the journal blocks the next one', '12', chain, 'make_room "$folder" 900', ''],
])('the segments that are left after removing %s', async (_, backups, segments, command, expected) => {
  expect(await left(backups, segments, command)).toBe(expected)
})
