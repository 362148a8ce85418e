import { withoutCheckAtStart } from '#etcd/settings/protections.ts'
import { isTrusted, certificatesIn } from './model/certificates.ts'
import { machineRunning, serves } from './model/etcd.ts'
import { textOf } from './model/files.ts'
import { inventoryNodes, spareAddresses, type Machine, type World } from './model/world.ts'
import { localRecord } from './user.ts'

/** Whether the model itself is healthy, whatever `status` says. */
export function isHealthy(world: World): boolean {
  const { members } = world.etcd
  const machines = members.map((member) => machineRunning(world, member))
  return (
    members.length === inventoryNodes(world).length && machines.every((machine) => machine && serves(world, machine))
  )
}

/** Returns what an operation has left behind, whether it was finished or cancelled. */
export function leftoverIn(world: World): string | undefined {
  if (localRecord(world) !== undefined) return 'the controller keeps a record'
  if (world.etcd.downgradeTo !== undefined) return 'the downgrade stays enabled'
  const holder = world.machines.find(
    ({ files, isDead }) => !isDead && [...files.keys()].some((path) => path.endsWith('/operation.json')),
  )
  return holder && `${holder.node} keeps a record`
}

/** Returns the first difference from the end of an undisturbed run, apart from what the user's repair has changed. */
export function differenceOf(world: World, expected: World, before: World): string | undefined {
  if (world.etcd.version !== expected.etcd.version) return `the cluster has version ${world.etcd.version}`
  const names = world.etcd.members.map(({ name }) => name)
  const extra = names.find((name) => !expected.etcd.members.some((member) => member.name === name))
  if (extra !== undefined) return `${extra} is a member`
  for (const member of expected.etcd.members) {
    const actualMember = world.etcd.members.find(({ name }) => name === member.name)
    if (actualMember === undefined && world.user.removedNodes.includes(member.name)) continue
    const actual = actualMember && machineRunning(world, actualMember)
    const wanted = machineRunning(expected, member)
    if (actual === undefined || wanted === undefined) return `${member.name} is no member`
    const hasMoved = spareAddresses.includes(actual.addresses[0] ?? '')
    const [has, needs] = [factsOf(actual, actualMember?.peerUrl, before), factsOf(wanted, member.peerUrl, before)].map(
      (facts) => (hasMoved ? facts.map((fact) => fact.replaceAll(/10\.0\.\d\.\d/g, 'ADDRESS')) : facts),
    )
    const surplus = has?.find((fact) => !needs?.includes(fact))
    const missing = needs?.find((fact) => !has?.includes(fact))
    if (surplus ?? missing) return surplus ? `${member.name} has ${surplus}` : `${member.name} lacks ${missing}`
  }
}

function factsOf(machine: Machine, peerUrl: string | undefined, before: World): string[] {
  const { release, unit, environment = {}, peerCas = '' } = machine.process ?? {}
  const firstCa = before.machines[0]?.process?.peerCas ?? ''
  // A restore starts its members without the check at start. `plan` shows if their files lack it.
  const settings = Object.entries(withoutCheckAtStart(environment)).filter(([name]) => /^ETCD_(?!INITIAL_)/.test(name))
  const certificates = ['ETCD_CERT_FILE', 'ETCD_PEER_CERT_FILE'].flatMap((name) => {
    const pem = textOf(machine, environment[name])
    const signer = isTrusted(pem, firstCa) ? 'the first CA' : 'a new CA'
    return certificatesIn(pem).flatMap(({ addresses }) =>
      addresses.map((address) => `${name} of ${signer} for ${address}`),
    )
  })
  return [
    `etcd ${release} in the unit ${unit}`,
    `the data ${machine.data?.hash}`,
    `the enabled units ${machine.enabledUnits.join()}`,
    `the peer URL ${peerUrl}`,
    `${certificatesIn(peerCas).length} trusted CAs`,
    ...settings.map(([name, value]) => `${name}=${value}`),
    ...certificates,
    ...machine.redirects.map((rule) => `the redirect ${rule}`),
    // Renamed data and the files of others stay for ever. A new member has missed no compaction.
    ...[...machine.files.keys()]
      .filter(
        (path) => !/\/member[.-]|^\/(etc\/(pki|default)|usr\/bin)|\/adopted|\/backup\.db$|\/reclaimed$/.test(path),
      )
      .map((path) => `the file ${path}`),
  ]
}
