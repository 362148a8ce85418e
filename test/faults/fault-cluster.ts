import { tmpdir } from 'node:os'

import type { Clients } from '../instruments/recorder.ts'
import { listFiles } from '../integration/kill/leftovers.ts'
import { loadClientsAt } from '../integration/support/cluster.ts'
import { expectDone } from '../integration/support/run-events.ts'
import { newSite, type Site, type SiteOptions } from '../integration/support/site.ts'
import { setAddresses } from '../lab/addresses.ts'
import { createDisk } from '../lab/disks.ts'
import { labHost, labReset, type NodeName } from '../lab/lab.ts'
import { controllerDisk } from '../lab/power.ts'
import { newestAvailableRelease } from '../lab/releases/prepare.ts'
import type { Operation } from './operation.ts'

export const hosts: NodeName[] = ['node1', 'node2', 'node3']

/** `down` and `member replace` keep old data under a name with a date. */
export const archivedData = /^\/var\/lib\/etcd\/member\.\d{4}-/

/** The cluster of three members for the trials of one lab. A trial must leave it healthy, otherwise the next one gets a new one. */
export class FaultCluster {
  #site: Site | undefined
  /** The expected files on each host, listed before the first fault. */
  #expectedFiles: string[] | undefined
  #isOnDisks = false

  get site(): Site {
    if (this.#site === undefined) throw new Error('the cluster does not exist yet')
    return this.#site
  }

  /** Chooses whether hosts and controller are on loop devices, so that their power can be cut. */
  useDisks(isOnDisks: boolean): void {
    if (this.#isOnDisks === isOnDisks) return
    this.forget()
    this.#isOnDisks = isOnDisks
    this.#expectedFiles = undefined
  }

  /** Forms a cluster, unless the last trial has left one, or the next one forms its own. */
  async readyFor({ resets }: Pick<Operation, 'resets'>): Promise<void> {
    if (resets && this.#expectedFiles !== undefined) return
    if (this.#site === undefined) await this.renew()
    this.#expectedFiles ??= await Promise.all(hosts.map(listFiles))
  }

  /** Resets hosts and controller, and forms a cluster. */
  async renew(options: Partial<SiteOptions> = {}): Promise<void> {
    await this.clear(options)
    await expectDone(this.site.run('up'))
  }

  /** Resets hosts and controller, without a cluster. */
  async clear(options: Partial<SiteOptions> = {}): Promise<void> {
    this.forget()
    await labReset(hosts, { onDisks: this.#isOnDisks })
    this.#expectedFiles = this.#expectedFiles?.map((expected) =>
      expected
        .split('\n')
        .filter((line) => !archivedData.test(line))
        .join('\n'),
    )
    // Some operations change the addresses in this way. With the same files on all hosts, the lists can be compared.
    await Promise.all(hosts.map((host) => setAddresses(host, [labHost(host).address])))
    const { version } = await newestAvailableRelease()
    const parent = this.#isOnDisks ? await createDisk(controllerDisk) : tmpdir()
    this.#site = await newSite({ nodes: hosts, version, parent, ...options })
  }

  /** Deletes the directory of the controller. */
  forget(): void {
    this.#site?.remove()
    this.#site = undefined
  }

  /** Returns clients for all members, or without one that is down for a while. */
  clients(without?: NodeName): Promise<Clients> {
    const addresses = Object.entries(this.site.inventory.nodes).map(([name, { address }]) => [name, address])
    return loadClientsAt(this.site, { ...Object.fromEntries(addresses), ...(without && { [without]: undefined }) })
  }

  async files(): Promise<{ host: NodeName; expected: string; now: string }[]> {
    const listings = await Promise.all(hosts.map(listFiles))
    return hosts.map((host, index) => ({
      host,
      expected: this.#expectedFiles?.[index] ?? '',
      now: listings[index] ?? '',
    }))
  }
}
