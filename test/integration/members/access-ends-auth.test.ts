import { testAccessEnds } from './ways-to-leave.ts'

testAccessEnds(
  [
    'member remove of an unreachable host',
    'member remove of a node that was deleted from the inventory',
    'member replace --with',
    'recover with dead hosts',
    'down, and up on other hosts',
  ],
  {
    inventory: {
      auth: { roles: { app: { readWrite: ['/app/'] } }, users: { app: { roles: ['app'] } } },
      backup: { every: '6h', copyWith: ['ls', '{file}', '{secrets}/store'], secrets: { store: { env: 'STORE_KEY' } } },
      state: { passphrase: { env: 'STATE_PASSPHRASE' } },
    },
    env: { STORE_KEY: 'of the store', STATE_PASSPHRASE: 'k7mq-x2vd-9fha-tw4e-zc8r' },
    secrets: /backup\.secrets \(store\)[^]*state passphrase/,
  },
)
