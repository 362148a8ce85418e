import { hideHosts } from '../../integration/support/lost-hosts.ts'
import { eventsOf, expectDone, problemText } from '../../integration/support/run-events.ts'
import { labHost, stateFiles } from '../../lab/lab.ts'
import { failIfAny, membersOf, secretsOf } from '../model.ts'
import { isNotPaused, type Move } from '../move.ts'
import { issue } from './certificates.ts'
import { saveSnapshot } from './data.ts'

const colliding = [['restart'], ['stop'], ['down'], ['rotate-certs'], ['auth', 'rotate-key']]

export const teamMoves: readonly Move[] = [
  {
    name: 'change the passwords',
    commands: { up: 12 },
    async play(turn) {
      const { model } = turn
      const { ETCD_STATE_PASSPHRASE: _, ...env } = secretsOf(turn.number)
      await turn.reach(['up'], { env })
      model.replacedPasswords.push(model.secrets.DB_PASSWORD)
      Object.assign(model.secrets, env)
    },
  },
  {
    name: 'turn authentication off',
    commands: { 'auth disable': 4 },
    when: ({ isAuthOn }) => isAuthOn,
    async play(turn) {
      turn.model.isAuthOn = false
      await turn.reach(['auth', 'disable'])
      // A later restore of this snapshot must not turn it off again.
      await saveSnapshot(turn)
    },
  },
  {
    name: 'turn authentication on',
    commands: { 'auth enable': 4 },
    when: ({ isAuthOn }) => !isAuthOn,
    async play(turn) {
      await turn.reach(['auth', 'enable'])
      turn.model.isAuthOn = true
    },
  },
  {
    name: 'replace the key for tokens',
    commands: { 'auth rotate-key': 16 },
    play: (turn) => turn.reach(['auth', 'rotate-key']),
  },
  {
    name: 'take over on a new controller',
    commands: { 'state fetch': 8 },
    play(turn) {
      turn.controller.empty()
      const args = ['state', 'fetch', `deploy@${labHost(turn.member).address}`, '--ssh-key', stateFiles.key]
      return turn.reach(args, { isLocal: true, isSilent: true })
    },
  },
  {
    name: 'change the passphrase',
    commands: { 'state passphrase': 2 },
    async play(turn) {
      const next = secretsOf(turn.number).ETCD_STATE_PASSPHRASE
      await turn.reach(['state', 'passphrase', '--new', 'env:NEXT'], { env: { NEXT: next } })
      turn.model.secrets.ETCD_STATE_PASSPHRASE = next
    },
  },
  {
    name: 'collide with a colleague',
    commands: { up: 2 },
    when: isNotPaused,
    async play(turn) {
      await turn.reach(['up'])
      const later = turn.controller
      turn.controller = turn.otherController
      await turn.reach(['up'])
      const collide = async (): Promise<void> => {
        turn.controller = later
        turn.getSecrets()
        const run = await turn.run([...turn.pick(colliding), '--yes', '--json'])
        failIfAny([
          !problemText(run).includes('another run is changing this cluster') && 'the second run was not refused',
          eventsOf(run, 'change-begin').length > 0 && 'two runs have changed the cluster at once',
        ])
      }
      // At its second event, the run has the locks, and all members are still healthy.
      await expectDone(turn.run(['restart', '--yes', '--json'], { killAt: 2, whileStopped: collide }))
    },
  },
  {
    name: 'fork the state',
    commands: { 'state fetch': 8, 'state resolve': 2, 'certs revoke': 12 },
    async play(turn) {
      const { controller, otherController: other, model, member, number } = turn
      const sides = new Map([
        [other, [member]],
        [controller, membersOf(model).filter((host) => host !== member)],
      ])
      for (const side of sides.keys()) {
        turn.controller = side
        await turn.reach(['state', 'fetch'], { isLocal: true, isSilent: true })
      }
      const revocations = []
      for (const [side, hidden] of sides) {
        turn.controller = side
        const show = await hideHosts(hidden, '22')
        revocations.push(await issue(turn, `guest${number}-${side.name}`))
        await show()
      }
      await turn.reach(['state', 'resolve', '--keep', 'local'])
      // The kept branch must know the certificates of both.
      for (const revoke of revocations) await revoke()
    },
  },
]
