import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import * as fc from 'fast-check'
import { describe, expect, onTestFinished, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { BackupJson } from '#features/past/backups/backup-model.ts'
import { backupName, fetchedPath } from '#features/past/backups/backup-name.ts'
import { copiedBackups } from '#features/past/backups/copied-backups.ts'
import { copiesIn } from '#features/past/backups/copies.ts'
import { parseBackups } from '#features/past/backups/parse-backups.ts'
import { listingWarnings } from '#features/past/backups/read-backups.ts'
import { parseStatus } from '#features/recovery/on-hosts/examine-databases.ts'
import { parseHostFile } from '#observe/data/host-file.ts'
import { isKeptFolder, parseHeader } from '#snapshots/save-script.ts'
import { cluster } from '../observe/samples.ts'
import { sampleSession } from '../session/sample-session.ts'
import { temporaryFolder } from '../steps/local-script.ts'

const of = cluster({ backup: { every: '6h' } })
const name = '2026-01-01T06-00-00Z-node1'
const marker = '; echo FROM-THE-HOST'
const escape = '\u001b]0;title\u0007'
const huge = '9'.repeat(10_000)

function listed(lines: string, path = `ab/${name}`, head = 'free=1\ndatabase=1\nreserve=1\n') {
  const output = `${head}\n==> /var/backups/etcd/${path}.info <==\nrevision=7\nsize=20512\nhash=1\n${lines}\n`
  return parseBackups(of, 'node1', output, Date.parse('2026-02-01'))
}

/** Each value is fit for the place that it reaches. */
function expectNarrow(backup: BackupJson): void {
  const { revision, sizeBytes, keys, drop, restore } = backup
  // File names on the controller, and words of suggested commands.
  expect(backup.name).toMatch(/^[A-Za-z\d][\w.-]{0,120}$/)
  expect(backup.clusterId).toMatch(/^[0-9a-f]{1,16}$/)
  // Sizes of downloads, and the revision of a restored cluster.
  for (const number of [revision, sizeBytes, keys ?? 0, drop?.keys ?? 0]) expect(String(number)).toMatch(/^\d{1,15}$/)
  // Ages, metrics and `--at`.
  for (const time of [backup.time, backup.tested, backup.copied, drop?.time, drop?.keptUntil, restore?.sourceTime])
    if (time) expect(`${time} ${Date.parse(time)}`).toMatch(/^[\dT:-]{19}Z -?\d+$/)
  // The terminal and JSON.
  for (const word of [backup.member, backup.comparedWith]) expect(word ?? '').toMatch(/^[\w.:/[\]-]{0,270}$/)
  for (const text of [backup.suspect, backup.notChecked]) expect(text ?? '').toMatch(/^\P{Cc}{0,1500}$/u)
}

describe('the list of backups on a host', () => {
  test.each([
    ['a command', `ab/${name}${marker}`],
    ['a substitution', `ab/${name}$(echo FROM-THE-HOST)`],
    ['an option', 'ab/--yes'],
    ['the name of a node', 'ab/node1'],
    ['a parent directory', 'ab/..'],
    ['an escape sequence', `ab/${name}${escape}`],
    ['an impossible date', 'ab/2026-13-01T06-00-00Z-node1'],
    ['an oversized name', `ab/${name}${huge}`],
    ['an oversized cluster ID', `${'a'.repeat(17)}/${name}`],
  ])('leaves out a file with %s', (_, path) => {
    const time = path.includes('2026-13') ? '' : 'time=2026-01-01T06:00:00Z'
    expect(listed(time, path)).toMatchObject({ backups: [], ignored: [expect.any(String)] })
  })

  test('has a renamed backup, which can be named, and replaces no file of the controller', () => {
    const { backups, ignored } = listed('time=2026-01-01T06:00:00Z', 'ab/before-upgrade')
    expect([backups, ignored]).toMatchObject([[{ name: 'before-upgrade', revision: 7, suspect: null }], undefined])
    expect(fetchedPath(sampleSession({ state: { snapshotFolder: () => '/kept' } }), backups[0]!)).toBe(
      '/kept/2026-01-01T06-00-00Z-before-upgrade.db',
    )
    const words = ['before-upgrade', 'before-3.6', `${name}.db`, 'saved.db', 'saved.db.gz', './saved']
    expect(words.map(backupName)).toEqual(['before-upgrade', 'before-3.6', name, undefined, undefined, undefined])
  })

  test.each(['', 'time=2026-01-01T06:00:00Z\nrevision=x'])(
    'names a renamed file without a valid description: %#',
    (lines) => {
      const [warning] = listingWarnings([listed(lines, 'ab/before-upgrade')])
      expect(warning?.error.message).toContain('"ab/before-upgrade.db"')
      expect(listingWarnings([listed(lines, `ab/x${escape}`)])[0]?.error.message).toMatch(/^\P{Cc}+$/u)
    },
  )

  const fields = `time from member compared revision compacted keys size tested copied dropped dropped_to kept_until
    suspect failed uncompared alarm restore`.split(/\s+/)
  const values = [
    marker,
    escape,
    huge,
    '-1',
    '1e400',
    '../../x',
    'Jan 1',
    '2026-13-01T06:00:00Z',
    'latest x',
    '\r\u2028',
  ]

  test.each(fields)('checks the field %s', (field) => {
    for (const value of values) expectNarrow(listed(`dropped_to=1\n${field}=${value}`).backups[0]!)
  })

  test.each([`revision=${huge}`, 'revision=', `suspect=${escape}`, `failed=${escape}`])(
    'makes a backup suspect: %#',
    (line) => {
      expect(listed(line).backups[0]?.suspect).toEqual(expect.any(String))
    },
  )

  test.each(['', 'x', '-1', huge])('has no disk instead of a wrong size of it: %#', (free) => {
    expect(listed('', undefined, `free=${free}\ndatabase=1\nreserve=1\n`).disk).toBeUndefined()
  })

  test('cleans and cuts the causes of failed runs', () => {
    const { failed } = listed('', undefined, `backup=${escape}full\nbackup-test=${huge}\n`)
    expect([failed.backup, failed.test?.length]).toEqual(['full', 600])
  })

  test('takes linear time for a flood', () => {
    for (const flood of ['\r', '/', '=', '\n==> ']) expect(listed(flood.repeat(300_000)).backups).toHaveLength(1)
  })

  test('returns only narrow values for any output', async () => {
    const text = fc.oneof(fc.string({ unit: 'binary' }), fc.string(), fc.constantFrom(...values), fc.nat().map(String))
    const line = fc.tuple(fc.constantFrom(...fields, 'info'), text).map((pair) => pair.join('='))
    const path = fc.oneof(
      fc.constant(`ab/${name}`),
      text.map((end) => `ab/${name}${end}`),
      text.map((id) => `${id}/${name}`),
    )
    await fc.assert(
      fc.property(fc.array(line), path, (lines, given) =>
        listed(lines.join('\n'), given).backups.forEach(expectNarrow),
      ),
      { numRuns: 200 },
    )
  })
})

describe('a directory of copies', () => {
  async function directoryWith(files: Record<string, string>): Promise<string> {
    const directory = join(await temporaryFolder(onTestFinished), 'copies')
    mkdirSync(directory)
    for (const [file, text] of Object.entries(files)) writeFileSync(join(directory, file), text)
    return directory
  }

  test.each([
    ['a command in a name', `${name}${marker}`, ''],
    ['an escape sequence in a name', `${name}${escape}`, ''],
    ['a long name', `${name}${'x'.repeat(200)}`, ''],
    ['an oversized cluster ID', name, `cluster_id=${'a'.repeat(5000)}`],
    ['a second description', name, `==> /a/${marker}.info <==`],
    ['a command as the time', name, `time=${marker}`],
    ['an oversized description', name, `suspect=${huge.repeat(10)}`],
  ])('keeps a backup with %s, but not that value', async (_, given, line) => {
    const directory = await directoryWith({ [`${given}.db`]: '', [`${given}.info`]: `revision=7\n${line}\n` })
    const backups = copiedBackups(of, copiesIn(directory)!)
    expect(backups).toMatchObject([{ files: [join(directory, `${given}.db`)] }])
    expectNarrow(backups[0]!)
  })

  test('follows a link only to a copy', async () => {
    const directory = await directoryWith({ inside: '', '../secret.db': '', [`../${name}-a.db`]: '' })
    const links = { a: `../${name}-a.db`, b: 'inside', c: '../secret.db', d: 'missing', e: '.' }
    for (const [end, target] of Object.entries(links)) symlinkSync(target, join(directory, `${name}-${end}.db`))
    const copies = copiesIn(directory)!
    expect(
      copiedBackups(of, copies)
        .map((backup) => backup.name.slice(-1))
        .toSorted(),
    ).toEqual(['a', 'b'])
    expect(copies.leftOut).toHaveLength(3)
  })

  test('is not called empty if it cannot be read', async () => {
    const loop = join(await directoryWith({}), 'loop')
    symlinkSync(loop, loop)
    expect(() => copiesIn(loop)).toThrow(expect.objectContaining({ code: 'backups-unknown' }))
  })
})

describe('the answers around a download', () => {
  const [data, known] = ['/var/lib/etcd', '/var/lib/etcd/member/snap/db']
  const renamed = `${data}/member.2026-01-01T060000Z/snap/db`

  test.each([
    [`snapshot ${huge} {}`, undefined],
    ['snapshot -1', undefined],
    ['snapshot 5 {"revision":1e400}', { sizeBytes: 5, revision: undefined }],
    [`snapshot 5 failed ${escape}x`, { sizeBytes: 5, revision: undefined, notRead: 'failed x' }],
  ])('the header of a snapshot: %#', (line, header) => {
    expect(parseHeader(line)).toEqual(header)
  })

  test.each([
    [`${layoutOf(of).stateDir}/snapshot.kept.ab`, true],
    ['/var/tmp/snapshot.kept.ab', true],
    ['/etc', false],
    ['/var/tmp/snapshot.kept.ab\0', false],
  ])('the directory of a snapshot: %j', (folder, isKept) => {
    expect(isKeptFolder(of, 'ab', folder)).toBe(isKept)
  })

  test.each([
    [`1 2 ${known}\n`, known],
    [`1 2 ${renamed}\n`, renamed],
    [`1 2 ${data}/member.1/../../../../etc/snap/db\n`, undefined],
    [`1 2 ${known}${marker}\n`, undefined],
    [`1 ${huge} ${known}\n`, undefined],
  ])('the place of a database: %#', (output, path) => {
    expect(parseHostFile(output, known, data)?.path).toBe(path)
  })

  test.each(['', 'null', `{"hash":1,"revision":"${marker}"}`, `{"hash":1,"revision":${huge}}`])(
    'a wrong status of a database makes only that one unusable: %#',
    (output) => expect(() => parseStatus(output)).toThrow('no hash or revision'),
  )

  test('any text gives narrow values or none', async () => {
    const start = fc.constantFrom('', 'snapshot ', 'snapshot 1 failed ', '1 2 ', `1 2 ${data}/member.1`)
    await fc.assert(
      fc.property(fc.tuple(start, fc.string({ unit: 'binary-ascii' }), fc.constantFrom('', '/snap/db')), (parts) => {
        const { sizeBytes = 0, notRead = '' } = parseHeader(parts.join('')) ?? {}
        expect(`${sizeBytes} ${notRead}`).toMatch(/^\d{1,15} \P{Cc}*$/u)
        const { path = known } = parseHostFile(parts.join(''), known, data) ?? {}
        expect(path).toMatch(/^\/var\/lib\/etcd\/member[\w.-]*\/snap\/db$/)
      }),
      { numRuns: 200 },
    )
  })
})
