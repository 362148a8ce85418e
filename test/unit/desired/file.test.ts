import { describe, expect, test } from 'vitest'

import { bytesContent, differing, putFiles, onceInstalled, textFile, type DesiredFile } from '#desired/file.ts'
import type { ObservedFile, ObservedState } from '#observe/state.ts'
import { cluster, stopped } from '../observe/samples.ts'

const rights = { mode: 0o640, owner: 'root', group: 'etcd' }
const settings = textFile('/etc/etcd/etcd.env', 'A=1\nB=2\n', rights)
const key: DesiredFile = {
  path: '/k',
  ...rights,
  shows: 'secret',
  content: bytesContent(Buffer.from('-----KEY sesame')),
}

function observed(files: Record<string, ObservedFile>): ObservedState {
  return { hosts: new Map([['node1', { ...stopped(cluster(), 'node1'), files: new Map(Object.entries(files)) }]]) }
}

const change = (files: Record<string, ObservedFile>, wants: DesiredFile[]) =>
  putFiles(observed(files), 'node1', 'install', wants)
const previousKey: ObservedFile = { ...onceInstalled(key), sha256: 'of another', text: 'previous sesame' }

describe('the printed difference', () => {
  test('shows settings line by line', () => {
    const previous = { ...onceInstalled(settings), sha256: 'previous', text: 'A=1\nB=1\n' }
    const { diff, why } = change({ [settings.path]: previous }, [settings])
    expect(diff).toContain(' A=1\n-B=1\n+B=2\n')
    expect(why).toBe('/etc/etcd/etcd.env differs')
  })

  test.each([
    ['a new key', {}],
    ['a key that differs', { '/k': previousKey }],
  ])('never contains the key: %s', (_, files) => {
    const planned = change(files, [key])
    expect(planned.diff).toBeUndefined()
    const { script: _script, ...printed } = planned
    expect(JSON.stringify(printed)).not.toContain('sesame')
  })
})

test.each<[string, Partial<ObservedFile> | undefined, string]>([
  ['missing', undefined, '/k missing'],
  ['other bytes', { sha256: 'x' }, '/k differs'],
  ['another mode', { mode: 0o644 }, '/k mode 0644 instead of 0640'],
  ['another owner', { owner: 'ana' }, '/k owner ana:etcd instead of root:etcd'],
  ['another group', { group: 'ana' }, '/k owner root:ana instead of root:etcd'],
])('a file is replaced: %s', (_, parts, why) => {
  const files: Record<string, ObservedFile> = parts === undefined ? {} : { '/k': { ...onceInstalled(key), ...parts } }
  expect(change(files, [key]).why).toBe(why)
  expect(differing({ ...stopped(cluster(), 'node1'), files: new Map(Object.entries(files)) }, [key])).toEqual([key])
})

test('the predicted files do not differ from the desired ones', () => {
  const before = observed({ '/k': previousKey })
  const after = putFiles(before, 'node1', 'install', [key, settings]).predict(before)
  const on = after.hosts.get('node1')
  expect(on?.kind === 'reached' && differing(on, [key, settings])).toEqual([])
})
