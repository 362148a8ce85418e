import { expectTypeOf, test } from 'vitest'
import type { z } from 'zod'

import type * as Written from '#inventory/define.ts'
import type { schema } from '#inventory/schema.ts'
import { defineInventory } from '../../../src/index.ts'
import type { Inventory } from '../../../src/index.ts'
import { usualRelease } from '../../lab/releases/versions.ts'

test('the schema and the public type accept the same inventories', () => {
  expectTypeOf<z.input<typeof schema>>().toEqualTypeOf<Inventory>()
  expectTypeOf<z.output<typeof schema>>().toEqualTypeOf<Inventory>()
})

// These sections have no plain keys. Add a new key here once cluster.ts converts it and explain/ prints it.
test('no key of a converted section is forgotten', () => {
  expectTypeOf<keyof Written.SshOptions>().toEqualTypeOf<
    | 'transport'
    | 'host'
    | 'port'
    | 'user'
    | 'key'
    | 'password'
    | 'passphrase'
    | 'agent'
    | 'jump'
    | 'config'
    | 'knownHosts'
    | 'sudo'
    | 'concurrency'
    | 'timeouts'
  >()
  expectTypeOf<keyof Written.TimeoutOptions>().toEqualTypeOf<'connect' | 'command' | 'start'>()
  expectTypeOf<keyof Written.PeerOptions>().toEqualTypeOf<'address' | 'port' | 'listen'>()
  expectTypeOf<keyof Written.ClientOptions>().toEqualTypeOf<'address' | 'port' | 'listen' | 'loopback' | 'advertise'>()
  expectTypeOf<keyof Written.PathOptions>().toEqualTypeOf<'bin' | 'config' | 'data' | 'wal' | 'wrapper'>()
  expectTypeOf<keyof Written.NodePathOptions>().toEqualTypeOf<'data' | 'wal' | 'found'>()
  expectTypeOf<keyof Written.PkiOptions>().toEqualTypeOf<'dir' | 'passphrase'>()
  expectTypeOf<keyof Written.SignerOptions>().toEqualTypeOf<'ca' | 'signWith' | 'for' | 'names' | 'timeout'>()
  expectTypeOf<keyof Written.DeliverOptions>().toEqualTypeOf<'to' | 'directory' | 'owner' | 'reloadWith'>()
  expectTypeOf<keyof Written.UserOptions>().toEqualTypeOf<'roles' | 'password'>()
  expectTypeOf<keyof Written.StateOptions>().toEqualTypeOf<'passphrase'>()
})

test('the compiler rejects the same mistakes as the loader', () => {
  const rest = { cluster: 'a', version: usualRelease, nodes: {} }
  // @ts-expect-error a mistyped key
  defineInventory({ ...rest, nodes: { node1: { adress: '10.0.0.1' } } })
  // @ts-expect-error a literal secret
  defineInventory({ ...rest, ssh: { password: 'geheim' } })
  // @ts-expect-error a flag that etcd-deploy sets
  defineInventory({ ...rest, settings: { 'data-dir': '/data' } })
  // @ts-expect-error an invalid unit
  defineInventory({ ...rest, settings: { 'quota-backend-bytes': '8 gigs' } })
  // @ts-expect-error concurrency applies to all nodes
  defineInventory({ ...rest, nodes: { node1: { address: '10.0.0.1', ssh: { concurrency: 3 } } } })
})
