import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import type { ClientNotes } from '#observe/clients/notes.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

const text = shellFile(import.meta.url, '../../../../src/session/operation/remove-record.sh')
const at = '2026-01-01T00:00:00Z'
const pauses: ClientNotes['pauses'] = [{ operation: at, change: 'ca', connections: ['[::1]:2379 ,"lost":[]'] }]
const lost = [{ address: '10.0.0.8', at }]

test.for<{ name: string; before?: ClientNotes; after?: ClientNotes }>([
  { name: 'no notes' },
  { name: 'a pause', before: { pauses, lost: [] } },
  { name: 'a pause and a lost client', before: { pauses, lost }, after: { pauses: [], lost } },
  { name: 'a lost client', before: { pauses: [], lost }, after: { pauses: [], lost } },
])('only lost clients outlive the record of an operation: $name', async ({ before, after }, { onTestFinished }) => {
  const folder = await temporaryFolder(onTestFinished)
  const [record, notes] = [join(folder, 'operation.json'), join(folder, 'clients.json')]
  writeFileSync(record, '{}')
  if (before) writeFileSync(notes, `${JSON.stringify(before)}\n`, { mode: 0o600 })
  expect(await runHere({ text, args: [record, notes], changes: true })).toMatchObject({ code: 0, stderr: '' })
  expect(readdirSync(folder)).toEqual(after ? ['clients.json'] : [])
  if (after) expect([JSON.parse(readFileSync(notes, 'utf8')), statSync(notes).mode & 0o777]).toEqual([after, 0o600])
})

test.for(['sed', 'mv'])('the record is removed, and the notes stay whole, if %s fails', async (program, context) => {
  const folder = await temporaryFolder(context.onTestFinished)
  const [record, notes] = [join(folder, 'operation.json'), join(folder, 'clients.json')]
  writeFileSync(record, '{}')
  writeFileSync(notes, JSON.stringify({ pauses, lost }))
  await putPrograms(folder, { [program]: 'exit 1' })
  expect(await runHere({ text, args: [record, notes], changes: true }, folder)).toMatchObject({ code: 0 })
  expect(readdirSync(folder)).toEqual(['clients.json', program])
  expect(JSON.parse(readFileSync(notes, 'utf8'))).toEqual({ pauses, lost })
})
