import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { editRelease } from '#features/upgrade/edit-release.ts'
import { loadInventory } from '#inventory/load.ts'
import { explicitProtections } from '../../../explicit-protections.ts'
import { sampleSession } from '../../session/sample-session.ts'

function source(version: string, [common, own = '{}']: readonly string[]): string {
  return `export default { cluster: 'a', version: '${version}', settings: ${common}, nodes: { a: { address: '10.0.0.1', settings: ${own} } } }`
}

async function edited(from: string, to: string, settings: readonly string[]) {
  const file = join(mkdtempSync(join(tmpdir(), 'edit-release-')), 'inventory.ts')
  writeFileSync(file, source(from, settings))
  const events: unknown[] = []
  const session = {
    cluster: await loadInventory(file),
    emit: (event: unknown) => events.push(event),
    ask: { confirm: async () => true },
  }
  const { isEdited } = await editRelease(sampleSession(session), to)
  return { isEdited, text: readFileSync(file, 'utf8'), output: JSON.stringify(events) }
}

const oldFlag = "{ 'experimental-initial-corrupt-check': true }"
const gate = "{ 'feature-gates': { InitialCorruptCheck: true } }"
const computed = `Object.freeze(${oldFlag})`

test.each([
  ['3.5.36', '3.6.17', [oldFlag], [gate]],
  ['3.6.17', '3.7.4', [oldFlag], [gate]],
  ['3.6.15', '3.6.17', [oldFlag], [oldFlag]],
  ['3.7.4', '3.6.17', [gate], [gate]],
  ['3.6.17', '3.5.36', [gate], [oldFlag]],
  ['3.6.17', '3.5.36', ["{ 'feature-gates': 'InitialCorruptCheck=true' }"], [oldFlag]],
  ['3.6.17', '3.5.36', ["{ 'corrupt-check-time': '1h' }"], ["{ 'experimental-corrupt-check-time': '1h' }"]],
  ['3.5.36', '3.6.17', [computed], [computed]],
  [
    '3.5.36',
    '3.6.17',
    [oldFlag, "{ 'experimental-compact-hash-check-enabled': false }"],
    [gate, "{ 'feature-gates': { CompactHashCheck: false, InitialCorruptCheck: true } }"],
  ],
  [
    '3.6.17',
    '3.5.36',
    [gate, "{ 'feature-gates': { CompactHashCheck: true } }"],
    [oldFlag, "{ 'experimental-compact-hash-check-enabled': true, 'experimental-initial-corrupt-check': false }"],
  ],
])('from %s to %s, the settings %j become %j', async (from, to, before, after) => {
  expect(await edited(from, to, before)).toMatchObject({ isEdited: true, text: source(to, after) })
})

test('a setting that the lower release has under no name is rejected', async () => {
  const settings = ["{ 'feature-gates': { CompactHashCheck: true } }"]
  await expect(edited('3.6.17', '3.5.4', settings)).rejects.toThrow(/feature-gates.*is not in etcd 3\.5\.4/)
})

test('computed settings that must change are left to the user', async () => {
  const { isEdited, output } = await edited('3.6.17', '3.7.4', [computed])
  expect(isEdited).toBe(false)
  expect(output).toMatch(/remove settings.*initial-corrupt-check.*InitialCorruptCheck: true/)
})

test.each([
  ['3.5.37', '3.6.18', ''],
  ['3.6.18', '3.5.37', 'experimental-'],
])('the settings of init go from %s to %s', async (from, to, prefix) => {
  const { isEdited, text } = await edited(from, to, [JSON.stringify(explicitProtections(from), undefined, 2)])
  expect([isEdited, text.match(/[\w-]+notify-interval/g)]).toEqual([true, [`${prefix}watch-progress-notify-interval`]])
})
