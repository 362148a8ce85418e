import { dirname } from 'node:path/posix'

import { enableDowngrade, hasLeader, minorOf } from '../model/etcd.ts'
import { installFiles, move, releaseOf, remove, textOf, writeFile } from '../model/files.ts'
import type { Machine } from '../model/world.ts'
import { raftIndex } from './ask-etcd.ts'
import { linesOf, ScriptFailure, takeAccess, type Models } from './call.ts'
import { writeSums } from './host-files.ts'
import { request } from './membership.ts'
import { freeKiB } from './read-host.ts'
import { restartWithFiles } from './start-and-stop.ts'

export const upgrading: Models = {
  'features/upgrade/probe.sh': ({ machine, args: [, next = '', etcd = ''] }) => {
    const waiting = /^# etcd (.*)$/m.exec(textOf(machine, `${next}/sums`))?.[1]
    const installed = releaseOf(machine, etcd)
    return linesOf([
      `snapshot ${[2, machine.data?.snapshotIndex ?? 0].map((number) => number.toString(16).padStart(16, '0')).join('-')}.snap`,
      waiting && `waiting ${waiting}`,
      installed && `installed ${installed}`,
      `free ${freeKiB}`,
    ])
  },
  'features/upgrade/push-next.sh': ({ machine, files, args: [next = '', ...sums] }) => {
    remove(machine, next)
    installFiles(machine, files)
    writeSums(machine, `${next}/sums`, sums)
  },
  'features/upgrade/remove-next.sh': ({ machine, args }) => remove(machine, ...args),
  'features/upgrade/take-waiting.sh': ({ machine, args: [next = '', sums = ''] }) => takeNext(machine, next, sums),
  'features/upgrade/upgrade-member.sh': (call) => {
    const { machine } = call
    const [oneWay, next = '', sums = ''] = call.args.splice(0, 3)
    return restartWithFiles(call, (previous) => {
      if (oneWay !== '') writeFile(machine, `${previous}/one-way`, '')
      installFiles(machine, call.files)
      takeNext(machine, next, sums)
    })
  },
  'features/upgrade/grant-leases.sh': ({ world }) => {
    for (const machine of world.machines)
      if (machine.data && machine.process?.environment['ETCD_SNAPSHOT_COUNT'] === '100' && hasLeader(world, machine))
        machine.data.snapshotIndex = raftIndex + 100
  },
  'features/upgrade/enable-downgrade.sh': (call) => {
    const { world, machine } = call
    const target = call.args.at(-1) ?? ''
    request(call, () => (world.etcd.downgradeTo === target ? undefined : enableDowngrade(world, machine, target)))
  },
  'features/upgrade/cancel-downgrade.sh': (call) =>
    request(call, () => {
      if (minorOf(call.machine.process?.release) < 6) return 'unknown command "downgrade"'
      call.world.etcd.downgradeTo = undefined
    }),
  'features/upgrade/await-storage-version.sh': (call) => {
    const isConverted = takeAccess(call).connects() && `${call.machine.data?.format}.0` === call.args[0]
    if (!isConverted) throw new ScriptFailure('the storage version has not changed')
  },
}

function takeNext(machine: Machine, next: string, sums: string): void {
  if (!machine.files.has(`${next}/sums`)) return
  for (const name of ['etcdutl', 'etcdctl', 'etcd']) move(machine, `${next}/${name}`, `${dirname(next)}/${name}`)
  move(machine, `${next}/sums`, sums)
  remove(machine, next)
}
