import { expect, test } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import { confirmDifferences, type ConsentOptions } from '#features/adoption/differences/consent.ts'
import type { AdoptionDifference } from '#features/adoption/differences/differences.ts'
import type { AskPerson } from '#ui/ask.ts'
import { minimal, resolved } from '../../inventory/samples.ts'

const account: AdoptionDifference = { member: 'node1', subject: 'account', now: 'root:root', after: 'etcd:etcd' }
const sockets: AdoptionDifference = { ...account, subject: 'client sockets', access: 'sockets' }

test.each<[AdoptionDifference, ConsentOptions, boolean, string[]]>([
  [account, {}, false, ['table']],
  [sockets, { allowAccessChanges: true }, false, ['table']],
  [sockets, {}, true, ['table', '--allow-access-changes']],
  [sockets, {}, false, ['table', '--allow-access-changes', 'exit code 3']],
])(
  'prints the table first, and asks only about access: %o, %o, answer %s',
  async (difference, options, answer, expected) => {
    const order: string[] = []
    const emit = (event: RunEvent): void => void (event.type === 'note' && event.lines && order.push('table'))
    const confirm: AskPerson['confirm'] = (_, flag) => Promise.resolve(order.push(flag) > 0 && answer)
    const session = { cluster: resolved(minimal()), emit, ask: { confirm } as AskPerson }
    await confirmDifferences(session, [difference], options, 'again').catch((error: unknown) =>
      order.push(`exit code ${(error as { exitCode: number }).exitCode}`),
    )
    expect(order).toEqual(expected)
  },
)
