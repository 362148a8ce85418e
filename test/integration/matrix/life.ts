import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'

import { program } from '#cli/program.ts'
import { leafCommands } from '#cli/unknown-command.ts'
import { fullCommandName } from '#session/command-options.ts'
import { lifeCells, nameOf } from './cells.ts'
import { Controller } from './controller.ts'
import { expectServing } from './expect-serving.ts'
import { whyImpossible } from './hosts.ts'
import * as access from './life/access.ts'
import * as certificates from './life/certificates.ts'
import * as data from './life/data.ts'
import * as everyDay from './life/every-day.ts'
import * as members from './life/members.ts'
import * as takeOver from './life/take-over.ts'
import { changeSettings, formCluster, repeatUp } from './up.ts'

/**
 * Takes the cluster of a cell through its life, which uses every command. The first cell is 1. A `brief` life uses each
 * command once, and leaves out its further forms. The other directories test each command in depth.
 */
export async function describeLife(number: number, { brief = false } = {}): Promise<void> {
  const cell = lifeCells[number - 1]
  if (cell === undefined) throw new Error(`the matrix has no cell ${number}`)
  const impossible = await whyImpossible(cell)
  let controller: Controller

  type Part = (controller: Controller) => Promise<void>
  const part = (name: string, work: Part): void => test(name, () => work(controller))
  /** After a change, the client must have its data, and `status` must find no fault and no drift. */
  const change = (name: string, work: Part): void =>
    part(name, async () => {
      await work(controller)
      await expectServing(controller, cell.auth === 'users')
      if (!brief) await controller.run('status')
    })
  const further = (name: string, work: Part): void => (brief ? undefined : change(name, work))

  describe(nameOf(cell), { timeout: 1_200_000 }, () => {
    beforeAll(async () => {
      if (impossible === undefined) controller = await Controller.of(cell)
    }, 1_800_000)
    beforeEach(({ skip }) => skip(impossible !== undefined, impossible))
    afterAll(() => controller?.cleanUp())

    part('init writes an inventory for the hosts', everyDay.init)
    change('up forms the cluster that plan has shown', formCluster)
    part('up finds nothing more to do', repeatUp)
    part('commands that look at the cluster name every member', everyDay.look)
    further('up applies new settings', changeSettings)
    change('members restart, stop and start, and a playbook runs', everyDay.stopAndStart)
    further('hosts are maintained one at a time', everyDay.maintain)
    if (cell.tls === 'off') part('commands for certificates say that TLS is off', certificates.refuseWithoutTls)
    else {
      change('certificates are issued, exported, revoked and renewed', certificates.renew)
      further('the CA is replaced', certificates.replaceCa)
    }
    change('a member is replaced, removed and added', () => members.replaceAndAdd(controller, { onNewHost: !brief }))
    change('a deleted key is found in the history and comes back', data.undoDeletion)
    part('snapshots are fetched, saved and tested', data.saveSnapshots)
    if (cell.backups === 'plain') change('deleted data comes back from a snapshot', data.restoreSnapshot)
    else change('the data of a moment comes back from the journal', data.restoreMoment)
    change('a member gets another address', members.changeAddress)
    if (!brief) part('a second controller takes over, if the state is shared', takeOver.fromSecondController)
    change('the cluster gets another release', members.upgrade)
    change('the cluster is recovered after the loss of its quorum', data.recover)
    if (cell.members !== '1') further('the lost members are added again', members.addLost)
    if (cell.tls === 'off') {
      change('TLS is enabled', certificates.enableTls)
      change('certificates are issued, exported, revoked and renewed', certificates.renew)
    }
    change('only members are admitted at the peer port', access.isolatePeers)
    part('authentication is turned on and off, and gets a new key', access.switchAuthentication)
    part('a CA is imported, and down ends the cluster and keeps its data', certificates.importCaAndEnd)
    part('requests are written for a CA that keeps its key, and its answers are accepted', certificates.useSigner)
    part('adopt takes over an etcd that was set up by hand, and tls enable secures it', takeOver.adopt)
    part('the state is fetched and given a new passphrase, and its copy restores the cluster', takeOver.restoreState)

    test('no command was left out', () => {
      const commands = leafCommands(program('0.0.0', () => {})).map((each) =>
        fullCommandName(each).replace('etcd-deploy ', ''),
      )
      expect(commands.filter((command) => !controller.used.has(command))).toEqual([])
    })
  })
}
