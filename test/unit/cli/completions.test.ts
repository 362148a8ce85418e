import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, expect, test } from 'vitest'

import { minimal } from '../inventory/samples.ts'
import { toldBy } from './local-hosts.ts'

const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-complete-'))
const inventory = join(folder, 'inventory.json')
writeFileSync(inventory, JSON.stringify(minimal()))
afterAll(() => rmSync(folder, { recursive: true }))

async function candidates(...words: string[]): Promise<string[]> {
  const { stdout } = await toldBy(['completion', 'bash', '--', ...words])
  return stdout.split('\n').slice(0, -1)
}

test.each([
  [['sta'], ['start', 'status', 'state']],
  [
    ['member', 're'],
    ['remove', 'replace'],
  ],
  [
    ['tls', 'enable', '--mode', ''],
    ['mutual', 'server'],
  ],
  [['tls', 'enable', '--mode', '=', 's'], ['server']],
  [
    ['up', '--allow'],
    ['--allow-downtime', '--allow-old-password'],
  ],
  [['up', 'inv'], []],
  [['up', '--unknown', ''], []],
  [['completion', 'z'], ['zsh']],
  [
    ['restart', inventory, '--on', ''],
    ['node1', 'node2', 'node3'],
  ],
  [
    ['restart', '-i', inventory, '--on', 'node1,'],
    ['node1,node2', 'node1,node3'],
  ],
  [['restart', '-i', join(folder, 'gone.ts'), '--on', ''], []],
  [['member', 'remove', '-i', inventory, 'node3'], ['node3']],
  [['member', 'add', '-i', inventory, 'node1', 'node2'], ['node2']],
  [['change-ip', '-i', inventory, 'node1', ''], []],
])('%j is completed with %j', async (words, expected) => {
  expect(await candidates(...words)).toEqual(expected)
})

test('zsh and fish also get descriptions', async () => {
  const zsh = await toldBy(['completion', 'zsh', '--', 'pla'])
  expect(zsh.stdout).toBe('plan:show what applying the inventory would change, with diffs, and by which commands\n')
  const fish = await toldBy(['completion', 'fish', '--', 'pla'])
  expect(fish.stdout).toBe('plan\tshow what applying the inventory would change, with diffs, and by which commands\n')
})
