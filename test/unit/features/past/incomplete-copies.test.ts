import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'

import { expect, onTestFinished, test, vi } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { copiesIn } from '#features/past/backups/copies.ts'
import { chooseData, type DataChoice } from '#features/past/choose-data.ts'
import { pointText } from '#features/past/point.ts'
import type { BackupOptions } from '#inventory/define.ts'
import { cluster } from '../../observe/samples.ts'
import { sampleSession } from '../../session/sample-session.ts'
import { temporaryFolder } from '../../steps/local-script.ts'

// Any file but an empty one counts as an intact snapshot.
vi.mock('#features/past/read-snapshot.ts', () => ({
  isLarge: () => false,
  readSnapshot: async (_: unknown, file: string) => {
    const sizeBytes = readFileSync(file).length
    if (sizeBytes === 0) throw new DeployError({ message: `${file} is empty` })
    return { file, sizeBytes }
  },
}))
vi.stubEnv('TZ', 'UTC')

/** Null is a symbolic link that leads nowhere. */
type Files = Record<string, string | Buffer | null>

const id = 'aabbccdd'
const folder = `var/backups/etcd/${id}`
const nameAt = (hour: number): string => `2026-01-01T0${hour}-00-00Z-node1`
const msAt = (hour: number, minute = 0): number => Date.UTC(2026, 0, 1, hour, minute)
const database = (hour: number, bytes = 'x'.repeat(32), place = folder): Files => ({
  [`${place}/${nameAt(hour)}.db`]: bytes,
})
const info = (hour: number, revision: number, more = ''): Files => ({
  [`${folder}/.copy.info${hour}/prod-${nameAt(hour)}.info`]: `revision=${revision}\nsha256=${'78'.repeat(32)}\ncluster_id=${id}\n${more}`,
})
const closed = (after: number, last: number, ending = '', of = id): Files => ({
  [`${folder}/.copy.closed/prod-${of}-${after}-${last}-${msAt(1) / 1000}-${msAt(1, 30) / 1000}-${'0'.repeat(16)}-node1.journal.gz${ending}`]:
    '',
})
/** A copy of a growing segment that has one run each minute, up to this revision. */
function open(after: number, last: number, node = 'node1'): Files {
  const marks = Array.from({ length: last - after + 1 }, (_, run) => `#mark ${msAt(1, 30 + run)} ${after + run}\n`)
  const runs = [`#journal 1 ${id} ${after}\n`, ...marks].map((line) => gzipSync(line))
  return { [`${folder}/.copy.${node}${last}/prod-${id}-open-a-${node}.journal.gz`]: Buffer.concat(runs) }
}
const backup = { ...database(1), ...info(1, 10) }
const complete = { ...backup, ...closed(8, 20) }
const copyWith = ['cp', '{file}', '/mnt']
const at = (timeMs: number) => ({ moment: { kind: 'time', timeMs } }) as const

type Given = Partial<DataChoice> & { inventory?: BackupOptions; agrees?: true }

/** The description of the chosen data, or the reasons of the refusal. */
async function outcome(files: Files, { inventory, agrees, ...choice }: Given = {}): Promise<string> {
  const directory = await temporaryFolder(onTestFinished)
  for (const [name, contents] of Object.entries(files)) {
    const path = join(directory, name)
    mkdirSync(dirname(path), { recursive: true })
    if (contents === null) symlinkSync('nowhere', path)
    else writeFileSync(path, contents)
  }
  const session = sampleSession({
    cluster: { ...cluster(inventory && { backup: inventory }), name: 'prod' },
    ask: { confirm: () => Promise.resolve(agrees === true) },
  })
  try {
    const point = await chooseData(session, {
      moment: undefined,
      journal: true,
      copies: copiesIn(directory),
      ...choice,
    })
    return pointText(point, new Date(msAt(4))).replace(directory, 'DIR')
  } catch (error) {
    expect(error).toMatchObject({ code: 'copies-incomplete', exitCode: 3 })
    return `refused: ${(error as DeployError).answered}`
  }
}

test('the description names the source, and how new it is', async () => {
  expect(await outcome(complete)).toBe(
    `the backup ${nameAt(1)} and its journal in DIR: revision 20, as of 2026-01-01 01:30:00 UTC (2 hours ago)`,
  )
})

// prettier-ignore
test.each<[string, Files, Given, RegExp]>([
  ['overlapping fragments of two hosts', { ...complete, ...open(20, 21), ...open(20, 23), ...open(20, 22), ...open(18, 24, 'node2') }, {}, /revision 24,/],
  ['an idle cluster', { ...backup, ...open(10, 10) }, {}, /revision 10,/],
  ['a description that rules out a journal', { ...database(1), ...info(1, 10, 'journal=no\n') }, {}, /revision 10,/],
  ['an inventory that copies no journal', database(1), { inventory: { copyWith } }, /DIR: as of 2026-01-01 01:00/],
  ['a damaged backup with an intact duplicate', { ...complete, ...database(1, '', 'first') }, {}, /revision 20,/],
  ['a damaged backup that the journal passes', { ...complete, ...database(2, ''), ...info(2, 15) }, {}, /T01.*revision 20,/],
  ['a segment that is there both encrypted and decrypted', { ...complete, ...closed(8, 20, '.age') }, {}, /revision 20,/],
  ['a revision before a gap', { ...complete, ...closed(25, 30) }, { moment: { kind: 'revision', revision: 10 } }, /revision 10,/],
  ['a time before a gap', { ...backup, ...open(10, 13), ...closed(25, 30) }, at(msAt(1, 31) + 1), /revision 11,/],
  ['--no-journal', backup, { journal: false }, /revision 10,/],
  ['a yes', backup, { agrees: true }, /revision 10,/],
  ['snapshot test', backup, { isTest: true }, /revision 10,/],
])('goes on with %s', async (_, files, given, expected) => {
  expect(await outcome(files, given)).toMatch(new RegExp(`^the backup .*${expected.source}`))
})

// prettier-ignore
test.each<[string, Files, Given, RegExp]>([
  ['only the database', database(1), {}, /nothing tells/],
  ['only the database, with a journal in the inventory', database(1), { inventory: { copyWith, journal: '1m' } }, /none was found/],
  ['no journal', backup, { inventory: { copyWith } }, /none was found/],
  ['no journal for a time', backup, at(msAt(2)), /none was found/],
  ['a journal that ends before the backup', { ...backup, ...closed(2, 8) }, {}, /the files end at/],
  ['no description', { ...database(1), ...closed(8, 20) }, { inventory: { copyWith } }, /no readable .info/],
  ['only the last fragment', { ...backup, ...open(20, 21) }, {}, /lacks revision 11/],
  ['a gap', { ...complete, ...closed(25, 30) }, {}, /lacks revision 21/],
  ['an encrypted segment', { ...complete, ...closed(20, 30, '.age') }, {}, /cannot be used/],
  ['a damaged fragment', { ...complete, [`prod-${id}-open-b-node1.journal.gz`]: 'damaged' }, {}, /cannot be used/],
  ['a link that leads nowhere', { ...complete, 'later.journal.gz': null }, {}, /is a link/],
  ['the journal of a later cluster', { ...complete, ...closed(1000, 1005, '', 'bb') }, {}, /cluster bb reaches/],
  ['a newer backup without its description', { ...complete, ...database(2) }, {}, /T02.* is newer/],
  ['a newer description without its backup', { ...complete, ...info(2, 30) }, {}, /T02.* no intact/],
  ['a newer backup that is damaged', { ...complete, ...database(2, ''), ...info(2, 30) }, {}, /T02.* no intact/],
  ['a namesake in place of a newer backup', { ...complete, ...database(2, 'y'.repeat(32)), ...info(2, 30) }, {}, /T02.* no intact/],
  ['the databases of two clusters', { ...database(1), ...database(2, 'y', '11223344') }, { inventory: { copyWith } }, /11223344/],
])('asks about %s', async (_, files, given, expected) => {
  expect(await outcome(files, given)).toMatch(new RegExp(`^refused: .*${expected.source}`))
})
