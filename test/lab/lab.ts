import { setTimeout as sleep } from 'node:timers/promises'

import { existingDisks, removeDisk } from './disks.ts'
import { cgroupFiles, compose, containers, docker, engineAnswers } from './docker.ts'
import { ensureEngine } from './engine.ts'
import { createHostDisks, disksOf } from './host-disks.ts'
import { allHosts, lab, labHost, nodes, type HostName } from './hosts.ts'
import { ensureImage } from './image.ts'
import { clearLeftovers } from './leftovers.ts'
import { endShells, onHost } from './on-host.ts'
import { engineWasKilled, stopEngine } from './own-engine.ts'
import { LabError } from './process.ts'
import { createShare } from './share.ts'
import { ensureState, forgetClusters, forgetLearnedKeys } from './state.ts'
import { currentSuite, defaultSuite, recordSuite, type Suite } from './suites.ts'

export {
  allHosts,
  isHostName,
  labHost,
  nodes,
  spareAddress,
  type HostName,
  type LabHost,
  type NodeName,
} from './hosts.ts'
export { stateFiles } from './state.ts'
export { hostOutput, onHost } from './on-host.ts'
export { cutPort, healPorts, killHost, pauseHost, startHost, unpauseHost } from './faults.ts'

type Say = (line: string) => void

export interface UpOptions {
  hosts?: number
  /** node7 needs the bastion, so it always starts with node7. `true` also starts it with fewer hosts. */
  bastion?: boolean
  /** The release of Debian. Default: the one that the hosts have now. */
  suite?: Suite
  say?: Say
}

/** Starts these hosts and waits for their sshd. Running hosts are not touched. Returns the hosts that were created. */
export async function labUp({
  hosts = 3,
  bastion = hosts === nodes.length,
  suite = currentSuite(),
  say = () => {},
}: UpOptions = {}): Promise<HostName[]> {
  const names: HostName[] = [...nodes.slice(0, hosts), ...(bastion ? ['bastion' as const] : [])]
  await ensureEngine(say)
  ensureState()
  // A suite that cannot boot is refused before any host is deleted.
  if (suite !== currentSuite()) await cgroupFiles(suite)
  const image = await ensureImage(say, suite)
  recordSuite(suite)
  await clearLeftovers(say)
  const before = await existing()
  // Hosts with an older image are created again. `remove` also deletes the demo's pki/, because its cluster is lost with their disks.
  // So are hosts on the loop devices of an earlier test, which may no longer be mounted.
  const onOther = await onOtherImage(before, image)
  const outdated = before.filter((name) => onOther.includes(name) || disksOf(name).length > 0)
  await remove(outdated)
  const made = names.filter((name) => !before.includes(name) || outdated.includes(name))
  await start(names, image, made)
  return made
}

/**
 * Creates these hosts again, or all existing ones. This also deletes the demo's pki/. With `onDisks`, their files are on loop devices, so
 * that `cutPower` loses what was not synced. With `suite`, these hosts have another system until they are created again. With `share`,
 * they all mount one empty directory at that path.
 */
export async function labReset(
  names?: HostName[],
  { onDisks = false, suite = currentSuite(), share = '' } = {},
): Promise<HostName[]> {
  ensureState()
  const wanted = names ?? (await existing())
  if (wanted.length === 0) throw new LabError('the lab is not up: npm run lab -- up')
  await remove(wanted)
  const image = await ensureImage(() => {}, suite)
  const files = [
    ...(suite === currentSuite() ? [] : await cgroupFiles(suite)),
    ...(onDisks ? [await createHostDisks(wanted, image)] : []),
    ...(share === '' ? [] : [createShare(wanted, share)]),
  ]
  await start(wanted, image, wanted, files)
  if (share !== '' && wanted[0] !== undefined) await onHost(wanted[0], `find ${share} -mindepth 1 -delete`)
  return wanted
}

/** Creates one host again, and keeps the demo's pki/, because its cluster lives on in the other hosts. */
export async function labWipe(name: HostName): Promise<void> {
  ensureState()
  await removeContainers([name])
  await start([name], await ensureImage(() => {}), [name])
}

/** Deletes these hosts, and keeps the others. */
export async function labRemove(names: HostName[]): Promise<void> {
  await remove((await existing()).filter((name) => names.includes(name)))
}

/** Deletes hosts and network. The image, the keys and the releases stay cached. */
export async function labDown({ engine = false, say = () => {} }: { engine?: boolean; say?: Say } = {}): Promise<void> {
  if (engineWasKilled()) await ensureEngine(say)
  if (await engineAnswers()) {
    await remove(await existing())
    await docker(['network', 'rm', lab.LAB_PROJECT])
  }
  await Promise.all(existingDisks().map(removeDisk))
  forgetClusters()
  forgetLearnedKeys()
  recordSuite(defaultSuite)
  if (!engine) return
  const others = (await docker(['ps', '-q'])).stdout.split('\n').filter((line) => line !== '').length
  if (others > 0) say(`The Docker engine keeps running: ${others} other containers use it`)
  else await stopEngine()
}

export async function labStatus(): Promise<{ host: HostName; state: string; systemd: string }[]> {
  const states = await containers()
  const present = allHosts.filter((name) => states.has(labHost(name).container))
  return Promise.all(
    present.map(async (host) => {
      const systemd = await onHost(host, 'systemctl is-system-running')
      return { host, state: states.get(labHost(host).container) ?? '', systemd: systemd.stdout.trim() }
    }),
  )
}

async function existing(): Promise<HostName[]> {
  const present = await containers()
  return allHosts.filter((name) => present.has(labHost(name).container))
}

async function remove(names: HostName[]): Promise<void> {
  await removeContainers(names)
  // inventory.example.ts uses these hosts.
  if (names.some((name) => ['node1', 'node2', 'node3'].includes(name))) forgetClusters()
}

async function removeContainers(names: HostName[]): Promise<void> {
  if (names.length === 0) return
  names.forEach(endShells)
  const { code, stderr } = await docker(['rm', '-f', '-v', ...names.map((name) => labHost(name).container)])
  if (code !== 0) throw new LabError(stderr.trim())
  await Promise.all(names.flatMap(disksOf).map(removeDisk))
}

async function start(names: HostName[], image: string, made: HostName[], moreFiles: string[] = []): Promise<void> {
  const states = await containers()
  const stateOf = (name: HostName) => states.get(labHost(name).container)
  const paused = names.filter((name) => stateOf(name) === 'paused')
  if (paused.length > 0) await docker(['unpause', ...paused.map((name) => labHost(name).container)])
  const stopped = names.filter((name) => !['running', 'paused'].includes(stateOf(name) ?? ''))
  if (stopped.length > 0) await compose(['up', '-d', '--no-recreate', ...stopped], image, moreFiles)
  await Promise.all(names.map((name) => untilReady(name, made.includes(name))))
}

async function onOtherImage(names: HostName[], image: string): Promise<HostName[]> {
  if (names.length === 0) return []
  const { stdout } = await docker([
    'inspect',
    '-f',
    '{{.Config.Image}}',
    ...names.map((name) => labHost(name).container),
  ])
  const images = stdout.trim().split('\n')
  return names.filter((_, index) => images[index] !== image)
}

/**
 * Waits until the host has booted and sshd listens. A new host must also have started all units, but an existing one may have an etcd
 * that waits for its quorum.
 */
async function untilReady(name: HostName, isNew: boolean): Promise<void> {
  const deadline = Date.now() + 60_000
  const ready = [
    'systemctl is-active ssh lab-boot',
    'ss -ltn sport = 22 | grep -q :22',
    ...(isNew ? ['{ systemctl list-jobs; ! systemctl is-system-running | grep -q starting; }'] : []),
  ].join(' && ')
  for (;;) {
    const { code, stdout, stderr } = await onHost(name, ready)
    if (code === 0) return
    if (Date.now() > deadline) throw new LabError(`${name} did not start within 60 s: ${(stdout + stderr).trim()}`)
    await sleep(100)
  }
}
