import { expect, test } from 'vitest'

import { choosePurged, type StoredBackup } from '#features/backups/purge.ts'

/** Each word is `KIND:CLUSTER-ID`. */
function stored(words: string): StoredBackup[] {
  return words.split(' ').map((name, index) => {
    const [kind, clusterId = ''] = name.split(':')
    return { host: `node${index}`, kind: kind as StoredBackup['kind'], clusterId, name }
  })
}

test.each([
  ['the default backups, also of earlier IDs', 'default:a default:b', false, ['default:a', 'default:b']],
  ['no renamed one', 'default:a renamed:a', false, ['default:a']],
  ['none if another host has a configured one', 'default:a configured:a', false, []],
  ['none if the hosts still have a configured job', 'default:a', true, []],
  ['those of a new cluster beside a configured earlier one', 'default:a configured:b', false, ['default:a']],
])('--purge deletes %s', (_, words, isConfigured, deleted) => {
  const { backups } = choosePurged(stored(words), [{ clusterId: 'a', isConfigured }])
  expect(backups.map(({ name }) => name)).toEqual(deleted)
})

test('the ID in the marker of a host leads to no other directory', () => {
  expect(choosePurged([], [{ clusterId: '../..', isConfigured: false }]).clusterIds).toEqual([])
})
