import { encodeProtobuf } from '#etcd/kv/protobuf.ts'
import { entriesOf, releaseOf, textOf } from '../model/files.ts'
import { holdPath, unitPath } from '../model/service.ts'
import type { Machine } from '../model/world.ts'
import { linesOf, type Call } from './call.ts'

/** The output of observe/probe/read-host.sh. */
export function readHost({ world, machine, args }: Call): string {
  const [service = '', , , , data = '', , config = '', text = '', hashed = '', known = '', , encoded = ''] = args
  const bin = args[14] ?? ''
  const { files, process } = machine
  const existing = (paths: string) => paths.split(' ').flatMap((path) => (files.has(path) ? path : []))
  const entries = (directory: string) => entriesOf(machine, directory).map((name) => `.${name}`)
  const isOurs = process?.unit === service
  const sections = {
    clock: [String(world.nowMs / 1000)],
    login: ['0'],
    system: ['Linux', 'x86_64', '252'],
    addresses: machine.addresses.map(
      (address, index) => `${address}/24 eth0 scope global${index > 0 ? ' secondary' : ''}`,
    ),
    accounts: machine.hasAccounts ? ['user', 'group', 'admin-group'] : [],
    unit: unitLines(machine, service),
    ...(isOurs && {
      process: [
        `exe=${process.executable}${releaseOf(machine, process.executable) === process.release ? '' : ' (deleted)'}`,
        'startedAt=0',
        `uptime=${(world.nowMs - process.startedMs) / 1000}`,
      ],
      environment: Object.entries(process.environment).map(([name, value]) => `${name}=${value}`),
    }),
    ...(process && !isOurs && { others: [`.${process.pid} ${process.unit}.service`, `folder ${data}/member`] }),
    log: [machine.data === undefined ? 'none' : isOurs && process.isReady ? '' : logStart(machine)],
    'drop-ins': existing(holdPath(service)).flatMap((path) => [
      `file ${path}`,
      textOf(machine, path).trimEnd().replaceAll(/^/gm, '|'),
    ]),
    stat: existing(`${hashed} ${known}`).map((path) => {
      const { type, mode = 0, owner, group, text: content = '' } = files.get(path) ?? {}
      return [path, type, mode.toString(8), owner, group, content.length, 1].join('|')
    }),
    sums: existing(`${hashed} ${bin}/etcd ${bin}/etcdctl ${bin}/etcdutl`).map(
      (path) => `${files.get(path)?.sha256}  ${path}`,
    ),
    text: [
      ...existing(text).map((path) => textOf(machine, path).trimEnd().replaceAll(/^/gm, `${path}:`)),
      ...existing(encoded).map((path) => `${path}:${btoa(textOf(machine, path))}`),
    ],
    data: entries(data),
    config: entries(config),
    space: [data, bin].map((path) => `${path} ${freeKiB} ext2/ext3`),
    mounts: ['/'],
  }
  return linesOf(Object.entries(sections).flatMap(([name, lines]) => [`#@ ${name}`, ...lines]))
}

export const freeKiB = 50_000_000

export function unitLines({ files, process, crash, enabledUnits }: Machine, service: string): string[] {
  const isLoaded = files.has(unitPath(service))
  const unitProcess = process?.unit === service ? process : undefined
  const isCrashing = crash?.unit === service
  const running = unitProcess?.isReady === true ? ['active', 'running'] : ['activating', 'start']
  const [active, sub] = unitProcess ? running : isCrashing ? ['activating', 'auto-restart'] : ['inactive', 'dead']
  return [
    `LoadState=${isLoaded ? 'loaded' : 'not-found'}`,
    `FragmentPath=${isLoaded ? unitPath(service) : ''}`,
    `UnitFileState=${enabledUnits.includes(service) ? 'enabled' : isLoaded ? 'disabled' : ''}`,
    `ActiveState=${active}`,
    `SubState=${sub}`,
    `Result=${isCrashing ? 'exit-code' : 'success'}`,
    `MainPID=${unitProcess?.pid ?? 0}`,
    `NRestarts=${isCrashing ? 3 : 0}`,
  ]
}

/** The record of a write-ahead log that has the IDs of its member and cluster, in base64. */
export function logStart({ data }: Machine): string {
  const ids = [data?.memberId, data?.clusterId].map((id, index) => [index + 1, BigInt(`0x${id}`)] as const)
  const record = encodeProtobuf([
    [1, 1],
    [3, ids],
  ])
  return Buffer.concat([Buffer.of(record.length, 0, 0, 0, 0, 0, 0, 0), record]).toString('base64')
}
