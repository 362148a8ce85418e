import { setImmediate } from 'node:timers/promises'

import { afterEach, expect, test } from 'vitest'

import { suggest, suggestAsIs, suggestFor, suggestingFor, words } from '#base/suggest.ts'
import { finishCommand } from '#engine/operation.ts'
import { abortLine } from '#preflight/unfinished.ts'
import { jsonText } from '#ui/json.ts'

afterEach(() => suggestFor(undefined))

test('a value is one argument, a list is several, and false is none', () => {
  expect(words`a ${'b c'} ${['d', 'e f']} ${false} ${30}d ${''}`).toEqual(['a', 'b c', 'd', 'e f', '30d', ''])
})

test('names the inventory of the run, before the command of exec', () => {
  suggestFor('my staging.ts')
  expect(suggest`status`).toBe("etcd-deploy status -i 'my staging.ts'")
  expect(suggest`exec --sudo -- date -u`).toBe("etcd-deploy exec --sudo -i 'my staging.ts' -- date -u")
  expect(suggestAsIs`init`).toBe('etcd-deploy init')
})

test('each of several clusters gets its own inventory', async () => {
  const later = (): Promise<string> => setImmediate().then(() => suggest`up`)
  expect(await Promise.all(['a.ts', 'b.ts'].map((file) => suggestingFor(file, later)))).toEqual([
    'etcd-deploy up -i a.ts',
    'etcd-deploy up -i b.ts',
  ])
})

test('the command of a record gets the inventory of this run, not that of its writer', () => {
  const record = { name: 'tls enable', finish: "etcd-deploy tls enable --continue -i '/home/ana/my prod.ts'" }
  expect(finishCommand(record)).toBe('etcd-deploy tls enable --continue')
  suggestFor('prod.ts')
  expect(finishCommand(record)).toBe('etcd-deploy tls enable --continue -i prod.ts')
  expect(abortLine(record)).toBe('etcd-deploy tls enable --abort -i prod.ts')
})

test('JSON keeps the advice as text, and lists only the commands that the program has built', () => {
  const next = [`${suggest`up`}, then ${suggest`up --on ${'a b'}`}`, 'a host says: etcd-deploy up --yes']
  expect(JSON.parse(jsonText({ problems: [{ next }, { message: suggest`up` }] }))).toEqual({
    problems: [{ next, suggestions: [['up'], ['up', '--on', 'a b']] }, { message: 'etcd-deploy up' }],
  })
})
