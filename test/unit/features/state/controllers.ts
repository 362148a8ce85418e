import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { DeployError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { resolveFork } from '#features/state/commands/resolve.ts'
import { digestOf } from '#features/state/files.ts'
import { newKey } from '#features/state/format/keyring.ts'
import type { OpenedState } from '#features/state/format/stored.ts'
import { vaultOf, type Vault } from '#features/state/format/vault.ts'
import type { AppliedInventory } from '#features/state/inventory.ts'
import { LocalCopy } from '#features/state/local/copy.ts'
import type { CheckFit } from '#features/state/sync/fit.ts'
import { Replica, type Fetched } from '#features/state/sync/replica.ts'
import { clusterFromValues } from '#features/state/takeover/resolved.ts'
import type { Cluster } from '#inventory/model.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import type { PkiStore } from '#pki/store.ts'
import { openState, type StoredState } from '#state/state.ts'
import { usualRelease } from '../../../lab/releases/versions.ts'
import { temporaryFolder } from '../../pki/openssl.ts'
import { leafRequest, notBefore } from '../../pki/samples.ts'

export const hostNames = ['node1', 'node2', 'node3']

export const value = {
  cluster: 'prod',
  version: usualRelease,
  nodes: Object.fromEntries(hostNames.map((name, index) => [name, { address: `192.0.2.${index + 1}` }])),
  state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } },
}

export const inventory: AppliedInventory = {
  main: 'inventory.json',
  sources: { 'inventory.json': Buffer.from(JSON.stringify(value)).toString('base64') },
  value,
  by: 'ana@laptop',
  at: '2026-11-21T06:00:00.000Z',
}

/** The file of the shared state on each host. */
export type Disks = Map<string, Buffer>

/** The controller has died. */
export class Crash extends Error {}

/** With a low work factor, so that a test can derive many keys. */
export function quickVault(passphrase = 'one'): Vault {
  const secret = new Secret(passphrase)
  return { ...vaultOf(async () => secret, 'prod'), newKey: async () => newKey(secret, 2) }
}

interface Connecting {
  hosts?: readonly string[]
  /** The controller dies when so many hosts have the new file. */
  crashAfter?: number | undefined
  /** These hosts cannot write. */
  full?: readonly string[]
}

/** A controller with a real directory, whose hosts are files in memory. */
export class Controller {
  readonly cluster: Cluster
  readonly state: StoredState
  readonly local: LocalCopy
  readonly warnings: string[] = []
  readonly questions: string[] = []
  vault = quickVault()
  downloads = 0
  readonly #disks: Disks

  constructor(disks: Disks) {
    this.cluster = clusterFromValues(value, join(temporaryFolder(), 'inventory.json'))
    writeFileSync(this.cluster.file, JSON.stringify(value, undefined, 2))
    this.state = openState(this.cluster)
    this.local = new LocalCopy(this.cluster, this.state.recordPath)
    this.#disks = disks
  }

  /** Begins a run. */
  connect({ hosts = hostNames, crashAfter = Infinity, full = [] }: Connecting = {}): Replica {
    const disks = this.#disks
    let written = 0
    const replica = new Replica({
      cluster: 'prod',
      size: hostNames.length,
      local: this.local,
      vault: this.vault,
      author: { by: 'ana@laptop', command: 'test' },
      warn: (host, message) => void this.warnings.push(`${host}: ${message}`),
      signal: new AbortController().signal,
      shelves: {
        download: async (host) => {
          this.downloads++
          return disks.get(host) ?? Buffer.alloc(0)
        },
        async upload(host, sealed) {
          if (full.includes(host)) throw new DeployError({ message: 'No space left on device' })
          if (written < crashAfter) disks.set(host, sealed)
          if (++written >= crashAfter) throw new Crash()
        },
      },
    })
    for (const host of hosts) {
      const sealed = disks.get(host)
      replica.held.set(host, sealed && digestOf(sealed))
    }
    return replica
  }

  fetch(hosts = hostNames): Promise<Fetched | undefined> {
    return this.connect({ hosts }).fetch()
  }

  /** Fetches, changes `pki/` and stores it, as a command does. */
  async change(work: () => Promise<unknown>, connecting: Connecting = {}): Promise<OpenedState> {
    const replica = this.connect(connecting)
    await replica.fetch()
    await work()
    return replica.store([...replica.held.keys()], inventory)
  }

  create(): Promise<OpenedState> {
    return this.change(() => this.state.createPki(this.cluster.tls, notBefore))
  }

  resolve(keep: string, checkFit: CheckFit = async () => []): Promise<boolean> {
    const ask = { confirm: async (question: string) => this.questions.push(question) > 0 } as never
    const session = { cluster: this.cluster, state: this.state, ask, emit: () => {}, changed: new Set<string>() }
    return resolveFork(
      session,
      { local: this.local, vault: this.vault, replica: this.connect() },
      hostNames,
      keep,
      checkFit,
    )
  }

  async store(): Promise<PkiStore> {
    const store = await this.state.openPkiToSign()
    if (store === undefined) throw new Error('there is no pki/')
    return store
  }

  /** Returns the serial. */
  async issue(name: string): Promise<string> {
    const [leaf] = await (await this.store()).issue([{ ...leafRequest({ kind: 'client' }), name }])
    return leaf?.serial ?? ''
  }

  async revoke(serial: string): Promise<void> {
    const revocation = { serial, revokedAt: new Date().toISOString(), reason: 'unspecified' } as const
    await (await this.store()).revoke([revocation], crlTimes(this.cluster, new Date()))
  }
}

/** Two controllers that have the same first state. */
export async function twoControllers(): Promise<{ ana: Controller; ben: Controller; disks: Disks }> {
  const disks: Disks = new Map()
  const ana = new Controller(disks)
  const ben = new Controller(disks)
  await ana.create()
  await ben.fetch()
  return { ana, ben, disks }
}
