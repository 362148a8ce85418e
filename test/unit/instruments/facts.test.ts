import { expect, test } from 'vitest'

import { naming } from '../../facts.ts'

const message = 'node10 (10.0.0.10) has 150 MiB in /var/lib/etcd; etcd 3.6.1 needs 512.'

test.each([[['node10', 150, 512]], [['10.0.0.10', '/var/lib/etcd']], [['3.6.1']]])('naming finds %j', (values) => {
  expect(message).toEqual(naming(...values))
})

test.each([[[512, 150]], [[150, 150]], [[50]], [['node1']], [['10.0.0.1']], [['/var/lib']], [['3.6']], [['3.6..']]])(
  'naming does not find %j',
  (values) => {
    expect(message).not.toEqual(naming(...values))
  },
)
