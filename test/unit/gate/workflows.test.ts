import { globSync, readFileSync } from 'node:fs'

import { expect, test } from 'vitest'

const jobs = globSync('.github/workflows/*.yml').flatMap((file) => {
  const [, text = ''] = readFileSync(file, 'utf8').split(/^jobs:\n/m)
  return text.split(/^(?= {2}[\w-]+:$)/m).map((job) => ({ name: `${file}: ${job.trim().split(':')[0]}`, job }))
})

test('each job that uses the lab has the keys of Debian’s archive, which Ubuntu lacks', () => {
  const withLab = jobs.filter(({ job }) => /run: npm (test|run test:(full|release))|inputs\.command/.test(job))
  expect(withLab).not.toEqual([])
  expect(withLab.filter(({ job }) => !job.includes('debian-archive-keyring')).map(({ name }) => name)).toEqual([])
})

test('the test of the packages runs as a shard, so that a skip fails its job', () => {
  const commands = jobs.flatMap(({ job }) => job.match(/npm run test:release.*/g) ?? [])
  expect(commands).toEqual([expect.stringMatching(/packaging\/installed .*--shard 1\/1/)])
})
