import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'

import { servedRevision, snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { readContents, deleteKeys, fillKeys } from '../../integration/keys/client.ts'
import { hideHosts, untilLeaderless } from '../../integration/support/lost-hosts.ts'
import { notesOf } from '../../integration/support/run-events.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { collectCopies } from '../copies.ts'
import { failIfAny, membersOf, type Data, type Model } from '../model.ts'
import { isNotPaused, type Move } from '../move.ts'
import type { Goal, Turn } from '../turn.ts'
import { keptBackups, reinstall } from '../world.ts'
import { addMembers } from './cluster.ts'

const replace = ['snapshot', 'restore', '--replace']

export const dataMoves: readonly Move[] = [
  {
    name: 'back up',
    commands: { 'backup now': 10 },
    async play(turn) {
      await turn.reach(['backup', 'now'], { isSilent: true })
      await saveSnapshot(turn)
      const { clusterId } = await turn.world.clients.head()
      const ordinary = `grep -LE '^(kept_until|tested|interim|suspect)=.' /var/backups/etcd/${clusterId}/*.info | wc -l`
      const count = Number(await hostOutput(turn.member, ordinary))
      failIfAny([(count === 0 || count > keptBackups) && `${turn.member} keeps ${count} backups`])
    },
  },
  {
    name: 'undo a deletion',
    commands: { 'keys restore': 4 },
    async play(turn) {
      const { clients } = turn.world
      const prefix = `/undone/${turn.number}/`
      const revision = await clients.withKv((kv) => fillKeys(kv, prefix, 200))
      const before = await clients.withKv((kv) => readContents(kv, prefix))
      await clients.withKv((kv) => deleteKeys(kv, prefix))
      await turn.reach(['keys', 'restore', prefix, '--revision', String(revision)])
      // A fault hits only the picked member.
      const after = await clients.withKv((kv) => readContents(kv, prefix), turn.step.pick + 1)
      failIfAny([!isDeepStrictEqual(before, after) && `the keys of ${prefix} are not back`])
    },
  },
  {
    name: 'reclaim space',
    commands: { 'space --reclaim': 12 },
    async play(turn) {
      await turn.world.clients.withKv(async (kv) => {
        for (let count = 0; count < 9; count++) await kv.put(Buffer.from('/large'), Buffer.alloc(1e6))
        await deleteKeys(kv, '/large')
      })
      await turn.reach(['space', '--reclaim'])
    },
  },
  {
    name: 'restore an old snapshot',
    commands: { 'snapshot restore': 80 },
    when: (model) => restorable(model).length > 0,
    isOutage: true,
    play(turn) {
      const { file, revision } = turn.pick(restorable(turn.model))
      return restore(turn, [...replace, file], revision)
    },
  },
  {
    name: 'restore from the journal',
    commands: { 'snapshot restore': 80 },
    isOutage: true,
    async play(turn) {
      const { revision } = await turn.world.clients.head()
      await hostOutput(turn.member, 'systemctl start etcd-backup-journal')
      await restore(turn, [...replace, ...turn.pick([['--latest'], ['--revision', String(revision)]])], revision)
    },
  },
  {
    name: 'end the cluster and restore it',
    commands: { down: 28, 'snapshot restore': 60 },
    when: isNotPaused,
    isOutage: true,
    async play(turn) {
      const { file, revision } = await saveSnapshot(turn)
      await turn.reach(['down'])
      turn.handOver()
      await restore(turn, ['snapshot', 'restore', file], revision)
    },
  },
  {
    name: 'lose most data disks',
    commands: { recover: 80 },
    isOutage: true,
    play: async (turn) => restore(turn, ['recover'], (await loseQuorum(turn)).revision),
  },
  {
    name: 'lose most hosts',
    // A blackout would bring the lost hosts back, so the fault hits the second command.
    commands: { 'member add': 40 },
    when: isNotPaused,
    isOutage: true,
    async play(turn) {
      const { lost, revision } = await loseQuorum(turn)
      await hideHosts(lost)
      await restore(turn, ['recover', '--gone', lost.join(',')], revision, {
        result: ({ nodes }) => lost.map((host) => delete nodes[host]),
      })
      await reinstall(turn.world, lost)
      await addMembers(turn, lost)
    },
  },
  {
    name: 'lose all hosts and the controller',
    commands: { 'state restore': 66 },
    isOutage: true,
    async play(turn) {
      const { world, model } = turn
      const { revision } = await world.clients.head()
      // The copy of the state is as old as its backup.
      await turn.reach(['backup', 'now', '--on', turn.member])
      const copies = await collectCopies(world.folder, membersOf(model))
      await reinstall(world, membersOf(model))
      turn.controller.empty()
      // With an old passphrase, `--yes` would agree to an old state.
      turn.controller.secrets.ETCD_STATE_PASSPHRASE = model.secrets.ETCD_STATE_PASSPHRASE
      await restore(turn, ['state', 'restore', copies], revision)
    },
  },
]

export async function saveSnapshot(turn: Turn): Promise<Data['snapshots'][number]> {
  const file = join(turn.world.folder, `step-${turn.number}.db`)
  await turn.reach(['snapshot', 'save', file])
  const saved = { file, revision: servedRevision(await snapshotStatus(file)), version: turn.model.inventory.version }
  turn.model.data.snapshots.push(saved)
  return saved
}

/** etcd cannot read the data of a newer series. */
function restorable({ data, inventory }: Model): Data['snapshots'] {
  return data.snapshots.filter(({ version }) => version <= inventory.version)
}

/** `least` is the revision that the source is known to have. A restore resumes only on its own controller. */
async function restore(turn: Turn, args: string[], least: number, goal: Goal = {}): Promise<void> {
  const run = await turn.reach(args, { ...goal, isOnce: true, isLocal: true })
  const [, announced] = /up to revision (\d+), and continues/.exec(notesOf(run)) ?? []
  const revision = Number(announced ?? least)
  failIfAny([
    run.code === 0 && announced === undefined && 'the restore has not named its revision',
    revision < least && `the restore ends at revision ${revision}, although ${least} was saved`,
  ])
  turn.restore = { revision, isExact: announced !== undefined }
}

/** Two members lose their data. The picked one survives, with at least the returned revision. */
async function loseQuorum({ world, model, member, step }: Turn): Promise<{ lost: NodeName[]; revision: number }> {
  const { revision } = await world.clients.head(step.pick)
  const lost = membersOf(model)
    .filter((host) => host !== member)
    .slice(0, 2)
  const loseData = 'systemctl kill -s KILL etcd; systemctl stop etcd; rm -r /var/lib/etcd/member; sync -f /var/lib/etcd'
  await Promise.all(lost.map((host) => hostOutput(host, loseData)))
  // That stop has taken the dependent units down, and was no command of ours.
  for (const host of lost) world.clientUnits.delete(host)
  await untilLeaderless(member)
  return { lost, revision }
}
