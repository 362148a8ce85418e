import { expect, test } from 'vitest'

import { minimal, refusals, resolved } from './samples.ts'

const password = { env: 'X' }

test.each([
  [
    { users: { u: { roles: ['viewr'] } }, roles: { viewer: {} } },
    'roles[0]: "viewr" is not in auth.roles; did you mean viewer?',
  ],
  [{ users: { u: { roles: ['constructor'] } } }, 'is not in auth.roles'],
  [{ users: { u: { roles: [], password: 'Pa55word' } } }, 'never write a secret'],
  [{ users: { 'a:b': { roles: [], password } } }, 'cannot have ":"'],
  [{ users: { root: { roles: [] } } }, 'creates this user itself'],
  [{ users: { 'a\nb': { roles: [] } } }, 'control characters'],
  [{ roles: { root: {} } }, 'built into etcd'],
  [{ roles: { r: { read: [{ key: '' }] } } }, 'is empty'],
  [{ roles: { r: { read: [{ from: 'b', to: 'a' }] } } }, 'contains no key'],
  [{ roles: { r: { read: '/a/' } } }, "['/app/']"],
])('auth: %j is refused', (auth, text) => {
  const all = refusals(minimal({ auth }))
  expect(all).toEqual([expect.stringContaining(text)])
  expect(all.join()).not.toContain('Pa55word')
})

test.each([{ mode: 'server' }, { mode: 'off' }, { clientCertAuth: false }])(
  'tls: %j needs the password of root',
  (tls) => {
    expect(refusals(minimal({ tls, auth: {} }))).toEqual([expect.stringContaining('needs the password of root')])
  },
)

test.each([
  [{}, { roles: { a: { read: ['/app'] }, b: { write: ['/app2/'] } } }, ['also covers "/app2/" of the role b']],
  [{}, { roles: { a: { read: ['/app/', ''] }, b: { write: ['/app/x/'] } } }, []],
  [{}, { roles: { a: { read: ['/app', '/app2/'] } } }, []],
  [{}, { roles: { a: { read: ['/app/*'] } } }, ['only keys that contain this star: write "/app/"']],
  [{ mode: 'off' }, { root: { password } }, ['roles isolate nothing']],
  [{ mode: 'server' }, { root: { password }, users: { u: { roles: [] } } }, ['auth.users.u cannot log in']],
])('tls: %j with auth: %j warns of %j', (tls, auth, warnings) => {
  expect(resolved(minimal({ tls, auth })).warnings).toEqual(warnings.map((text) => expect.stringContaining(text)))
})
