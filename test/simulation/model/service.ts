import { dirname } from 'node:path/posix'

import { envValues } from '#etcd/settings/env-file.ts'
import { endOthers } from './by-hand.ts'
import { elect, hasLeader, machineRunning, mayJoin, memberOn, minorOf, peerAt } from './etcd.ts'
import { makeDirectory, releaseOf, textOf, writeFile } from './files.ts'
import { isBlocked } from './links.ts'
import { enterNewCluster, foundingData } from './new-cluster.ts'
import { replicate } from './replication.ts'
import { bytesInUse, emptyStore } from './store.ts'
import type { Data, Machine, Process, World } from './world.ts'

/** The world in which a command runs, and its observer. */
export interface Scene {
  world: World
  /** The user has asked this command to end the present cluster. */
  endsCluster?: boolean
  /** The node with whose data the user wants to continue. */
  chosenData?: string | undefined
  /** Reports an act that no command may commit. */
  onHarm(message: string): void
  /** Called after each start, stop and change of the member list. */
  onSettled(): void
}

/** The scene of an event between two commands. */
export function unwatched(world: World): Scene {
  return { world, onHarm: () => {}, onSettled: () => {} }
}

export function unitPath(service: string): string {
  return `/etc/systemd/system/${service}.service`
}

export function holdPath(service: string): string {
  return `${unitPath(service)}.d/zz-etcd-deploy-hold.conf`
}

/** Like `systemctl --no-block start`. `added`: the variables of a drop-in. */
export function startUnit(scene: Scene, machine: Machine, unit: string, added?: Process['environment']): void {
  if (machine.process?.unit === unit) return
  // systemd skips a unit whose condition fails, so a command would wait in vain.
  if (machine.files.has(holdPath(unit))) return scene.onHarm('tries to start a held member')
  if (isKnownWithoutData(scene.world, machine, unit)) scene.onHarm('starts a known member without its data')
  const message = launch(scene, machine, unit, added)
  machine.crash = message === undefined ? undefined : { unit, message }
  settle(scene)
}

export function stopUnit(scene: Scene, machine: Machine, unit: string): void {
  if (machine.process?.unit === unit) machine.process = undefined
  if (machine.crash?.unit === unit) machine.crash = undefined
  settle(scene)
}

/** Lets all that happen which etcd and systemd do by themselves within seconds. */
export function settle(scene: Scene): void {
  const { world } = scene
  for (const machine of world.machines) {
    // A removed member exits without an error, so systemd does not restart it.
    if (machine.data?.clusterId === world.etcd.id && isToldOfRemoval(world, machine)) machine.process = undefined
    if (machine.crash && launch(scene, machine, machine.crash.unit) === undefined) machine.crash = undefined
    if (machine.process && machine.data?.madeByHand === 'alone') machine.process.isReady = true
  }
  elect(world)
  for (const machine of world.machines) if (hasLeader(world, machine)) publish(world, machine)
  replicate(world)
  scene.onSettled()
}

/** A member that was stopped during its removal hears of it only from a running peer. */
function isToldOfRemoval(world: World, machine: Machine): boolean {
  if (machine.process === undefined || memberOn(world, machine) !== undefined) return false
  return machine.process.isReady || world.machines.some((other) => memberOn(world, other) && !isBlocked(machine, other))
}

/** Returns the error with which the unit or etcd exits, if it does. */
function launch(scene: Scene, machine: Machine, unit: string, added?: Process['environment']): string | undefined {
  const { environment, executable, readyMark } = readUnit(machine, unit)
  const release = releaseOf(machine, executable)
  if (release === undefined) return `Failed to locate executable ${executable}`
  if (machine.process !== undefined) return 'bind: address already in use'
  if (machine.data === undefined && machine.files.has(readyMark))
    return `etcd-deploy: refusing to start: this member was ready once, but its data is not in ${environment['ETCD_DATA_DIR']}`
  const missing = Object.entries(environment).find(([name, path]) => name.endsWith('_FILE') && !machine.files.has(path))
  if (missing !== undefined) return `open ${missing[1]}: no such file or directory`
  const database = `${environment['ETCD_DATA_DIR']}/member/snap/db`
  if (machine.files.get(database)?.owner === 'root' && machine.files.get(dirname(database))?.owner !== 'root')
    return `open ${database}: permission denied`
  if (listenAddresses(environment).some((address) => !machine.addresses.includes(address)))
    return 'bind: cannot assign requested address'
  const process = {
    unit,
    pid: 1000 + (Math.floor(scene.world.nowMs / 10) % 1_000_000),
    startedMs: scene.world.nowMs,
    executable,
    release,
    environment: { ...environment, ...added },
    clientCas: textOf(machine, environment['ETCD_TRUSTED_CA_FILE']),
    peerCas: textOf(machine, environment['ETCD_PEER_TRUSTED_CA_FILE']),
    isReady: false,
  }
  const data = machine.data ?? firstData(scene, { ...machine, process }, process)
  if (typeof data === 'string') return data
  if (minorOf(release) < minorOf(data.format))
    return `cluster cannot be downgraded (current version: ${release} is lower than determined cluster version: ${data.format})`
  if (machine.data === undefined) writeData(machine, environment['ETCD_DATA_DIR'] ?? '')
  if (data.madeByHand === 'forced') {
    if (scene.chosenData !== machine.node) scene.onHarm('starts a member with foreign data')
    if (data.clusterId === scene.world.etcd.id && scene.world.etcd.members.some(({ id }) => id === data.memberId))
      endOthers(scene.world, data)
    else data.madeByHand = 'alone'
  }
  enterNewCluster(scene, data)
  Object.assign(machine, { process, data })
}

/** Bootstraps or joins a cluster. Returns etcd's error if that fails. */
function firstData(scene: Scene, machine: Machine, { environment, release }: Process): Data | string {
  const { world } = scene
  const { etcd } = world
  const [cluster = '', token = '', advertisedUrl = ''] = ['CLUSTER', 'CLUSTER_TOKEN', 'ADVERTISE_PEER_URLS'].map(
    (name) => environment[`ETCD_INITIAL_${name}`],
  )
  const urls = cluster.split(',').map((entry) => entry.replace(/^.*?=/, ''))
  const member = etcd.members.find(({ peerUrl }) => peerUrl === advertisedUrl)
  if (environment['ETCD_INITIAL_CLUSTER_STATE'] === 'new') {
    const data = foundingData(
      { cluster, token, peerUrl: advertisedUrl },
      { store: emptyStore, format: `3.${minorOf(release)}` },
    )
    const hasStarted = member?.id === data.memberId && member.clientUrls.length > 0
    return hasStarted ? `member ${member.id} has already been bootstrapped` : data
  }
  const peers = urls.flatMap((url) => peerAt(world, machine, url) ?? [])
  if (peers.length === 0) return 'cannot fetch cluster info from peer urls'
  if (urls.length !== etcd.members.length) return 'error validating peerURLs: member count is unequal'
  if (member === undefined || etcd.members.some(({ peerUrl }) => !urls.includes(peerUrl)))
    return 'error validating peerURLs: PeerURLs: no match found for existing member'
  if (!mayJoin(world, release)) return 'incompatible with current running cluster'
  // A leader that still runs the higher release sends its whole log, with the entry that once raised the version.
  const leader = machineRunning(world, { id: etcd.leader ?? '' })?.process?.release
  if (minorOf(release) < Math.min(minorOf(etcd.highestVersion), minorOf(leader))) return 'invalid downgrade'
  if (new Set(peers.map((peer) => peer.data?.hash)).size > 1)
    scene.onHarm('lets a member copy data that may be damaged')
  const empty = { store: emptyStore, fileBytes: bytesInUse(emptyStore), snapshotIndex: 0 }
  return { ...empty, clusterId: etcd.id, memberId: member.id, format: etcd.version, hash: peers[0]?.data?.hash ?? 1 }
}

function publish(world: World, machine: Machine): void {
  const { process, data } = machine
  const member = memberOn(world, machine)
  if (process === undefined || data === undefined || member === undefined) return
  data.format = world.etcd.version
  if (process.isReady) return
  process.isReady = true
  member.name = process.environment['ETCD_NAME'] ?? ''
  member.clientUrls = process.environment['ETCD_ADVERTISE_CLIENT_URLS']?.split(',') ?? []
  const { readyMark } = readUnit(machine, process.unit)
  if (readyMark !== '') writeFile(machine, readyMark, '')
}

function isKnownWithoutData({ etcd }: World, machine: Machine, unit: string): boolean {
  const url = readUnit(machine, unit).environment['ETCD_INITIAL_ADVERTISE_PEER_URLS']
  return (
    machine.data === undefined &&
    etcd.members.some(({ clientUrls, peerUrl }) => peerUrl === url && clientUrls.length > 0)
  )
}

function readUnit(machine: Machine, unit: string) {
  const text = textOf(machine, unitPath(unit))
  return {
    environment: envValues(textOf(machine, /^EnvironmentFile=(.*)$/m.exec(text)?.[1])),
    executable: /^ExecStart=(.*)$/m.exec(text)?.[1] ?? '',
    readyMark: /^ExecStartPost=.* >> (\S+)'$/m.exec(text)?.[1] ?? '',
  }
}

function listenAddresses(environment: Record<string, string>): string[] {
  const urls = `${environment['ETCD_LISTEN_PEER_URLS']},${environment['ETCD_LISTEN_CLIENT_URLS']}`
  return urls.match(/\b10(\.\d+){3}/g) ?? []
}

export function writeData(machine: Machine, directory: string): void {
  const { owner = 'root', group = 'root' } = machine.files.get(directory) ?? {}
  const database = `${directory}/member/snap/db`
  for (const path of [`${directory}/member`, dirname(database), `${directory}/member/wal`])
    makeDirectory(machine, path, { mode: 0o700, owner, group })
  machine.isWiped = false
  writeFile(machine, database, 'keys', { mode: 0o600, owner, group })
}
