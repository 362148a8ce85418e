import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'

import type { Inventory, SignerOptions } from '#inventory/define.ts'
import type { DependentUnit } from '../integration/support/dependent-units.ts'
import { otherAddress, setAddresses } from '../lab/addresses.ts'
import { createDisk, syncDisk } from '../lab/disks.ts'
import { disksOf } from '../lab/host-disks.ts'
import { labHost, labReset, stateFiles, type NodeName } from '../lab/lab.ts'
import { controllerDisk } from '../lab/power.ts'
import { newestRelease, secondNewestRelease } from '../lab/releases/versions.ts'
import { companyCa } from '../unit/pki/signer/company-ca.ts'
import { Clients, clientsHost, deliveredTo } from './clients.ts'
import { Controller, type Earlier } from './controller.ts'
import { copiesOnHost } from './copies.ts'
import { secretsOf, type Model } from './model.ts'
import type { ControllerName } from './step.ts'

/** Three or four of these have a member. */
export const memberHosts: NodeName[] = ['node1', 'node2', 'node3', 'node4']
export const releases = [secondNewestRelease, newestRelease] as const
export const keptBackups = 2

/** One cluster with all that surrounds it. */
export interface World {
  /** No fault hits this directory. */
  folder: string
  model: Model
  controllers: Record<ControllerName, Controller>
  earlier: Earlier[]
  clients: Clients
  /** The renamed data directories of each host. */
  archived: Map<NodeName, string[]>
  /** The units on each host that depend on etcd's. */
  clientUnits: Map<NodeName, DependentUnit[]>
}

/** Resets the hosts. An odd seed begins with a signer, an even one with the own CA. */
export async function newWorld(seed: number, folder: string, mirror: string): Promise<World> {
  const archived: World['archived'] = new Map()
  const clientUnits: World['clientUnits'] = new Map()
  await labReset([clientsHost])
  await reinstall({ archived, clientUnits }, memberHosts)
  const disk = await createDisk(controllerDisk)
  mkdirSync(join(folder, '.ssh'))
  symlinkSync(stateFiles.knownHosts, join(folder, '.ssh/known_hosts'))
  const model: Model = {
    inventory: firstInventory(mirror, seed % 2 === 1),
    secrets: secretsOf(0),
    replacedPasswords: [],
    revoked: [],
    isAuthOn: true,
    isPaused: false,
    data: { writes: [], dropped: [], leases: [], snapshots: [] },
  }
  const controllerOf = (name: ControllerName): Controller => {
    const controller = new Controller(name, disk, folder)
    controller.write(model.inventory)
    controller.secrets = { ...model.secrets }
    return controller
  }
  const controllers = { ana: controllerOf('ana'), ben: controllerOf('ben'), nightly: controllerOf('nightly') }
  return { folder, model, controllers, earlier: [], clients: new Clients(model), archived, clientUnits }
}

/** Replaces hosts by empty ones, each with two addresses between which its member can move. */
export async function reinstall(
  { archived, clientUnits }: Pick<World, 'archived' | 'clientUnits'>,
  hosts: NodeName[],
): Promise<void> {
  await labReset(hosts, { onDisks: true })
  await Promise.all(hosts.map((host) => setAddresses(host, [labHost(host).address, otherAddress(host)])))
  await Promise.all(hosts.flatMap(disksOf).map(syncDisk))
  for (const host of hosts) for (const map of [archived, clientUnits]) map.delete(host)
}

/** Its certificates last for a quarter of an hour. Those of the own CA cannot last less than a day. */
export function newSigner(step: number): SignerOptions {
  const { chain, folder } = companyCa(`Company ${step}`)
  const signWith = ['sh', join(import.meta.dirname, 'sign.sh'), folder, '{request}', '{name}']
  return { ca: chain, signWith, for: ['server', 'peer', 'client'] }
}

function firstInventory(mirror: string, hasSigner: boolean): Inventory {
  const deliver = { to: [labHost(clientsHost).address], directory: deliveredTo, reloadWith: ['true'] }
  const { key, knownHosts } = stateFiles
  return {
    cluster: 'test',
    version: releases[0],
    nodes: Object.fromEntries(memberHosts.slice(0, 3).map((name) => [name, { address: labHost(name).address }])),
    ssh: { user: 'deploy', key, knownHosts, agent: false, sudo: true, timeouts: { start: '60s' } },
    binaries: { mirror },
    settings: { 'snapshot-count': 10_000, 'quota-backend-bytes': '64MiB' },
    state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } },
    tls: {
      leafDays: 1,
      clients: { app: { cn: 'app', deliver }, db: { cn: false, deliver } },
      ...(hasSigner && { signer: newSigner(0) }),
    },
    auth: {
      roles: { db: { readWrite: ['/db/'] } },
      users: { app: { roles: ['root'] }, db: { roles: ['db'], password: { env: 'DB_PASSWORD' } } },
    },
    backup: {
      every: '10m',
      journal: '1m',
      keep: { last: keptBackups, daily: 0, weekly: 0 },
      copyWith: ['install', '-D', '-m', '600', '{file}', `${copiesOnHost}/{name}`],
      secrets: { key: { env: 'COPY_KEY' } },
    },
  }
}
