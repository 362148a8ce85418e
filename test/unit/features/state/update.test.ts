import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { expect, test } from 'vitest'

import { chooseSignerCaPath } from '#features/state/standing/signer.ts'
import { offerUpdate } from '#features/state/standing/update.ts'
import { compareWithSharedState } from '#features/state/standing/working-cluster.ts'
import { typeScriptText } from '#inventory/source/print.ts'
import { inventory, value } from './controllers.ts'
import { dialog, json, team, type Sources } from './team.ts'

const source = (values: object): string => `// mine\nexport default ${typeScriptText(values)}\n`
const module = (values: object): Sources => ({ 'inventory.mjs': source(values) })

async function updated(applied: Sources[], own: Sources, flag = '--update-inventory') {
  const { ben, written } = await team(applied, own)
  const before = await compareWithSharedState(written, 'status')
  const update = await offerUpdate(dialog(flag), ben.local, written, before.outdated!)
  const files = Object.keys(own).map((name) => [name, readFileSync(join(dirname(written.file), name), 'utf8')])
  return { ...update, before: before.cluster, files: Object.fromEntries(files) as Sources }
}

test('an update keeps the login, the edits, the comments and the line ends of the file', async () => {
  const { node3: _, ...two } = value.nodes
  const changes = { version: '3.7.5', nodes: { ...two, node4: { address: '192.0.2.4' } }, tls: { sans: ['new'] } }
  const [first, mine] = [
    { ...value, tls: { sans: ['old'] } },
    { ssh: { user: 'ben' }, settings: { 'log-level': 'warn' } },
  ]
  const saved = (values: object, mark = ''): Sources => ({
    'inventory.mjs': mark + source(values).replaceAll('\n', '\r\n'),
  })
  const { files } = await updated([json(first), json({ ...value, ...changes })], saved({ ...first, ...mine }, '\uFEFF'))
  expect(files).toEqual(saved({ ...value, ...changes, ...mine }))
})

test.each([
  ['--yes', value, 'declined'],
  ['--update-inventory', { ...value, version: '3.6.16' }, 'impossible'],
])('with %s, a file stays as it is if the update has no consent, or would lose an edit', async (flag, own, kind) => {
  const applied = [json(value), json({ ...value, version: '3.7.5' })]
  expect(await updated(applied, module(own), flag)).toMatchObject({ kind, files: module(own) })
})

test('a file that computes the value is replaced with the applied one, and keeps its login', async () => {
  const computed = (patch: number, user: string): Sources => ({
    'inventory.mjs': source({ ...value, ssh: { user } }).replace("'3.6.18'", `[3, 6, ${patch}].join('.')`),
  })
  const { files } = await updated([computed(16, 'ana'), computed(17, 'ana')], computed(16, 'ben'))
  expect(files).toEqual(computed(17, 'ben'))
})

test.each(['/etc/ca.pem', '../ca.pem', '~/ca.pem', '.git/ca.pem', 'sign.sh'])('the CA is not written to %s', (ca) => {
  const { files } = chooseSignerCaPath(
    { ...inventory, value: { tls: { signer: { ca } } }, signerCa: 'PEM' },
    '/site/inventory.ts',
  )
  expect(files).toMatchObject([{ path: expect.stringMatching(/^\/site\/signer-\w+\.crt$/) }])
})
