import type { Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import { abort, noSnapshot, useBackup, withHostOptions } from '#session/command-options.ts'
import { declareCommand, declareParent } from '#session/declare-command.ts'

export function addMemberCommands(root: Command, end: (code: ExitCode) => void): void {
  const member = declareParent(root, 'member', {
    group: 'Operate',
    position: 30,
    summary: 'list, add, remove and replace members',
  }).description('list, add, remove and replace members')

  const list = declareCommand(member, 'list', { kind: 'reads', connectMs: 5000 })
  withHostOptions(list, ['member list', 'member list --json'])
    .description("compare etcd's members with the nodes of the inventory")
    .action(async (options) => end(await (await import('./list.ts')).listMembers(options)))

  const add = declareCommand(member, 'add', { kind: 'changes', warnsOfInventory: true })
  withHostOptions(add, ['member add node4', 'member add node4 node5', 'member add node4 --abort'])
    .description('add nodes of the inventory to the cluster, one at a time, first as learners')
    .argument('<nodes...>', 'names of new nodes in the inventory, or their zones')
    .option('--abort', abort)
    .action(async (names, options) => end(await (await import('./add.ts')).memberAdd(names, options)))

  // A wrong host key does not stop these commands, as another machine may have the address of a lost host.
  const remove = declareCommand(member, 'remove', { kind: 'changes', stopsAtWrongKey: false })
  withHostOptions(remove, [
    'member remove node3',
    'member remove node3 node4 --yes',
    'member remove 8e9e05c52164694d',
    'member remove 10.0.0.3',
    'member remove node3 --abort',
  ])
    .description('remove members permanently, also from the inventory; their data is renamed, not deleted')
    .argument('<nodes...>', 'nodes or zones; else names or IDs in etcd, or addresses of hosts that have left')
    .option('--abort', abort)
    .option('--no-snapshot', noSnapshot)
    .option('--use-backup', useBackup)
    .action(async (words, options) => end(await (await import('./remove-command.ts')).memberRemove(words, options)))

  const replace = declareCommand(member, 'replace', { kind: 'changes', stopsAtWrongKey: false })
  withHostOptions(replace, ['member replace node2', 'member replace node2 --with 10.0.0.9'])
    .description('rebuild a member whose host or data was lost')
    .argument('<node>', 'the member')
    .option('--abort', abort)
    .option('--with <address>', 'rebuild it on a new host at this address')
    .option('--no-snapshot', noSnapshot)
    .option('--use-backup', useBackup)
    .option('--allow-access-changes', 'before adopt --convert: accept that it admits other clients than the others do')
    .action(async (name, options) => {
      const { memberReplace } = await import('./replace.ts')
      end(
        await memberReplace(name, options, async (unmanagedMembers) =>
          (await import('#features/adoption/api.ts')).confirmReplacement(unmanagedMembers, name, options),
        ),
      )
    })
}
