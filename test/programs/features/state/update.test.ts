import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { expect, test } from 'vitest'

import { caIn } from '#features/state/inventory.ts'
import { offerUpdate } from '#features/state/standing/update.ts'
import { compareWithSharedState } from '#features/state/standing/working-cluster.ts'
import { value } from '../../../unit/features/state/controllers.ts'
import { dialog, json, team, type Sources } from '../../../unit/features/state/team.ts'
import { companyCa, type CompanyCa } from '../../../unit/pki/signer/company-ca.ts'

async function updated(applied: Sources[], own: Sources, flag = '--update-inventory') {
  const { ben, written } = await team(applied, own)
  const before = await compareWithSharedState(written, 'status')
  const update = await offerUpdate(dialog(flag), ben.local, written, before.outdated!)
  const files = Object.keys(own).map((name) => [name, readFileSync(join(dirname(written.file), name), 'utf8')])
  return { ...update, before: before.cluster, files: Object.fromEntries(files) as Sources }
}

test('a new CA under the old name travels without its key, and the program only with the update', async () => {
  const [first, second] = [companyCa('First'), companyCa('Second')]
  const signed = ({ issuing, key }: CompanyCa, program: string): Sources => ({
    ...json({ ...value, tls: { signer: { ca: 'ca.pem', signWith: [program] } } }),
    'ca.pem': readFileSync(issuing, 'utf8') + readFileSync(key, 'utf8'),
  })
  const { before, files } = await updated([signed(first, 'one'), signed(second, 'two')], signed(first, 'mine'))
  const { signWith, unusable, ca = '' } = before.pki.signer ?? {}
  expect([signWith, unusable?.code, caIn(ca)]).toEqual([undefined, 'signer-outdated', caIn(second.issuing)])
  expect(files).toEqual({
    'inventory.json': expect.stringContaining('"two"'),
    'ca.pem': readFileSync(second.issuing, 'utf8'),
  })
})
