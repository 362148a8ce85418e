import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { eventsOf, expectDone } from '../../integration/support/run-events.ts'
import { untilHealthy } from '../../integration/support/until-healthy.ts'
import { mustRun } from '../../lab/process.ts'
import { companyCa } from '../../unit/pki/signer/company-ca.ts'
import { nightlyRun } from '../advice.ts'
import { isAdmitted } from '../checks.ts'
import { failIfAny, type Model } from '../model.ts'
import { isNotPaused, type Move } from '../move.ts'
import type { Goal, Turn } from '../turn.ts'
import { newSigner } from '../world.ts'

const hasSigner = (model: Model): boolean => model.inventory.tls?.signer !== undefined
const shortLifeS = 40

export const certificateMoves: readonly Move[] = [
  { name: 'renew', commands: { 'rotate-certs': 12 }, play: (turn) => turn.reach(['rotate-certs']) },
  { name: 'maintain', commands: { maintain: 8 }, play: (turn) => turn.reach(nightlyRun, { isSilent: true }) },
  {
    name: 'let the certificates expire',
    commands: { maintain: 10 },
    when: (model) => isNotPaused(model) && hasSigner(model),
    isOutage: true,
    async play(turn) {
      await turn.reach(['rotate-certs'], { env: { LIFETIME_S: String(shortLifeS) } })
      await sleep(shortLifeS * 1000)
      turn.handOver()
      await turn.reach(nightlyRun)
    },
  },
  {
    name: 'issue and revoke',
    commands: { 'certs issue': 8, 'certs revoke': 8 },
    async play(turn) {
      const revoke = await issue(turn, `guest${turn.number}`)
      turn.handOver()
      await revoke()
    },
  },
  {
    name: 'move to another signer',
    commands: { 'rotate-certs --ca': 24 },
    when: isNotPaused,
    play(turn) {
      const signer = newSigner(turn.number)
      return rotateCa(turn, [], { edit: ({ tls = {} }) => (tls.signer = signer) })
    },
  },
  {
    name: 'move to the own CA',
    commands: { 'rotate-certs --ca': 60 },
    when: (model) => isNotPaused(model) && hasSigner(model),
    play: (turn) => rotateCa(turn, ['--no-pause'], { edit: ({ tls }) => delete tls?.signer }),
  },
  {
    name: 'import a CA',
    commands: { 'certs import-ca': 8, 'rotate-certs --ca': 24 },
    when: (model) => isNotPaused(model) && !hasSigner(model),
    async play(turn) {
      const { root, folder } = companyCa(`Imported ${turn.number}`)
      await turn.reach(['certs', 'import-ca', '--ca-cert', root, '--ca-key', join(folder, 'root.key')], {
        isSilent: true,
      })
      turn.handOver()
      await rotateCa(turn, ['--to', 'imported'])
    },
  },
  {
    name: 'continue the CA rotation',
    commands: { 'rotate-certs --ca': 16 },
    when: ({ isPaused }) => isPaused,
    play: (turn) => rotateCa(turn, ['--continue']),
  },
  {
    name: 'roll a CA rotation back',
    commands: { 'rotate-certs --ca': 20 },
    when: (model) => isNotPaused(model) && !hasSigner(model),
    async play(turn) {
      const trusted = async (): Promise<string> => (await turn.world.clients.tls('app')).ca
      await turn.reach(['up'])
      const before = await trusted()
      await expectDone(turn.run(['rotate-certs', '--ca', '--yes', '--json']))
      turn.handOver()
      await turn.reach(['rotate-certs', '--ca', '--abort'], { isOnce: true })
      // The fault may have come between the end of the operation and its deliveries.
      if (turn.wasHit) await turn.reach(['up'])
      failIfAny([(await trusted()) !== before && 'the clients trust other CAs than before the rotation'])
    },
  },
  {
    name: 'sign by hand',
    commands: { 'certs request': 2, 'certs accept': 8 },
    when: (model) => isNotPaused(model) && hasSigner(model),
    async play(turn) {
      const { signWith = [] } = turn.model.inventory.tls?.signer ?? {}
      const requests = join(turn.world.folder, `requests-${turn.number}`)
      const answers = `${requests}-signed`
      // Beside an old pki/, the edit would conflict with the last one of a colleague, which then counts.
      turn.controller.write(turn.model.inventory)
      await turn.reach(['state', 'fetch'])
      await turn.reach(['certs', 'request', '--out', requests], {
        isLocal: true,
        edit({ tls = {} }) {
          tls.sans = [`step${turn.number}.test`]
          delete tls.signer?.signWith
        },
      })
      mkdirSync(answers)
      for (const name of readdirSync(requests))
        writeFileSync(join(answers, name), await mustRun('sh', [...signWith.slice(1, 3), join(requests, name), name]))
      await turn.reach(['certs', 'accept', answers], { isLocal: true, isSilent: true })
      await turn.reach(['up'], { edit: ({ tls }) => Object.assign(tls?.signer ?? {}, { signWith }) })
      await turn.reach(['certs', 'request', '--discard'], { isSilent: true })
    },
  },
  {
    name: 'set up monitoring',
    commands: { monitoring: 4 },
    async play(turn) {
      // The walk changes client ports, so it names a port that none of them takes.
      await turn.reach(['up'], { edit: (inventory) => Object.assign(inventory, { metricsPort: 9381 }) })
      await turn.reach(['monitoring', '--out', 'monitoring'], { isSilent: true })
    },
  },
]

/** Issues a certificate that the members admit, and returns the function that revokes it. */
export async function issue(turn: Turn, name: string): Promise<() => Promise<void>> {
  await turn.reach(['certs', 'issue', name], { isSilent: true })
  const read = (file: string): string => readFileSync(join(turn.controller.folder, name, file), 'utf8')
  const pair = { cert: read(`${name}.crt`), key: read(`${name}.key`) }
  const { url } = turn.pick(turn.world.clients.endpoints())
  const admits = (): Promise<boolean> => isAdmitted(url, { ...pair, ca: read('ca.crt') })
  // The command needs no member, so it may end before they have started again.
  if (turn.wasHit) await untilHealthy(admits)
  failIfAny([!(await admits()) && `${url} rejects the new client ${name}`])
  return async () => {
    await turn.reach(['certs', 'revoke', name])
    turn.model.revoked.push(pair)
  }
}

/** The next steps run during the pause, if the rotation makes one. */
async function rotateCa(turn: Turn, args: string[], goal: Goal = {}): Promise<void> {
  const run = await turn.reach(['rotate-certs', '--ca', ...args], { ...goal, isOnce: true })
  turn.model.isPaused = eventsOf(run, 'run-end')[0]?.summary.pausedAfter !== undefined
}
