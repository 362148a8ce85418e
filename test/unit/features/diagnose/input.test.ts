import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, expect, test } from 'vitest'

import { periodOf } from '#features/diagnose/command.ts'
import { readRecording, checkRecordingPath } from '#features/diagnose/recording-file.ts'
import { recorded, recordingFile } from './recorded.ts'

const folder = mkdtempSync(join(tmpdir(), 'diagnose-'))
afterAll(() => rmSync(folder, { recursive: true }))
const text = readFileSync(recordingFile('slow-disk'), 'utf8')

function fileWith(content: string | Buffer): string {
  writeFileSync(join(folder, 'file'), content)
  return join(folder, 'file')
}

test('a recording may be formatted and saved by Windows', async () => {
  const formatted = `\uFEFF${JSON.stringify(JSON.parse(text), undefined, 2).replaceAll('\n', '\r\n')}`
  expect(await readRecording(fileWith(Buffer.from(formatted, 'utf16le')))).toEqual(await recorded('slow-disk'))
})

test.each([
  ['is cut off', text.slice(0, 5000)],
  ['has a command as a name', text.replace('"node1"', '"$(id)"')],
  ['has an escape sequence in a prefix', text.replace('/shop/', String.raw`\u001b[2J`)],
  ['has an impossible time', text.replace(/"sinceMs":\d+/, '"sinceMs":1e300')],
])('a recording that %s is refused', async (_, content) => {
  await expect(readRecording(fileWith(content))).rejects.toMatchObject({ code: 'recording-invalid', exitCode: 2 })
})

test('a recording may be copied from an issue, and an error names the edited field', async () => {
  expect(await readRecording(fileWith(['```json', text, '```', ''].join('\n')))).toEqual(await recorded('slow-disk'))
  await expect(readRecording(fileWith(text.replace('"node1"', '"<hidden>"')))).rejects.toThrow('hosts.0.name')
})

test('the error for too many events names the limit', async () => {
  const file = fileWith(text.replace('"events":[', `"events":[${'{},'.repeat(50_000)}`))
  await expect(readRecording(file)).rejects.toThrow('limit of 50000 entries at .hosts.0.events')
})

test('a huge file is refused', async () => {
  const file = fileWith('')
  truncateSync(file, 2 ** 33)
  await expect(readRecording(file)).rejects.toMatchObject({ code: 'recording-invalid' })
})

test('--out replaces only a recording', async () => {
  await checkRecordingPath(fileWith(text))
  for (const path of [fileWith('export default {}'), folder, join(folder, 'missing/file')])
    await expect(checkRecordingPath(path)).rejects.toMatchObject({ exitCode: 2 })
})

test('the period is the hour before its end, unless --since names its start', () => {
  const hour = 3_600_000
  expect(periodOf({}, 10 * hour)).toMatchObject({ sinceMs: 9 * hour, untilMs: undefined })
  expect(periodOf({ since: '1h30m' }, 10 * hour)).toMatchObject({ sinceMs: 8.5 * hour, untilMs: undefined })
  expect(periodOf({ until: '03:00 UTC' }, 10 * hour)).toMatchObject({ sinceMs: 2 * hour, untilMs: 3 * hour })
  expect(periodOf({ since: 'yesterday UTC' }, 58 * hour)).toMatchObject({ sinceMs: 24 * hour, untilMs: undefined })
  expect(periodOf({ since: 'Jan 1 03:00:00 UTC', until: '-1h' }, 34 * hour)).toMatchObject({
    sinceMs: 3 * hour,
    untilMs: 33 * hour,
  })
  for (const options of [{ since: '1h', until: '2h' }, { since: 'soon' }])
    expect(() => periodOf(options, 10 * hour)).toThrow(expect.objectContaining({ exitCode: 2 }))
})

test('a time that the clocks showed twice gets a warning', () => {
  const { sinceMs, warnings } = periodOf({ since: '2026-10-25 02:30 Europe/Berlin' }, Date.parse('2026-11-01'))
  expect(sinceMs).toBe(Date.parse('2026-10-25T00:30Z'))
  expect(warnings).toMatchObject([{ code: 'time-ambiguous' }])
})
