import { Option, type Command } from '@commander-js/extra-typings'

import { endOfOptions } from '#base/suggest.ts'
import { allowDowntime, withHostOptions, withFile } from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'

/** `exec` and `logs` print the output of all hosts, line by line. */
export function addExec(root: Command, end: (code: number) => void): void {
  const exec = declareCommand(root, 'exec', {
    // Like a repair, plain `exec` goes on if one host has a changed SSH key, or a feature such as backups fails.
    kind: 'repairs',
    connectMs: 5000,
    recordsOnly: /^--sudo$/,
    variants: {
      // The user's command may contain secrets, so the history of commands keeps only the options in `recordsOnly`.
      '--rolling': { kind: 'changes', recordsOnly: /^--(rolling|reboot|reboot=if-needed|sudo|continue|abort)$/ },
    },
    listed: { group: 'Operate', position: 160, summary: 'run a shell command on the hosts' },
  })
  withHostOptions(exec, [
    'exec -- uptime',
    'exec --on node1,node2 --sudo -- systemctl status etcd',
    "exec -- sh -c 'df -h /var/lib | tail -1'",
    'exec --rolling --reboot=if-needed --sudo -- dnf -y upgrade',
  ])
    .description('run a command on all hosts at once, as the SSH user; each output line begins with its host')
    .argument('[command...]', 'the command and its arguments, after --')
    .option('--on <nodes>', 'run it only on these nodes (names or zones, separated by commas)')
    .option('--sudo', 'run it as root, with the sudo settings of the inventory')
    .option('--rolling', 'take one host at a time, and stop its member meanwhile')
    .addOption(
      new Option(
        '--reboot [when]',
        'with --rolling: reboot after the command, always or if an update needs it',
      ).choices(['if-needed']),
    )
    .option('--allow-downtime', `with --rolling: ${allowDowntime}`)
    .addOption(new Option('--continue', 'with --rolling: resume the unfinished run').conflicts('abort'))
    .option('--abort', 'with --rolling: cancel the unfinished run, and start its stopped member')
    .action(async (words, options, command) => {
      const needsNoWords = (options.reboot ?? options.continue ?? options.abort) !== undefined
      if (options.rolling !== true && (needsNoWords || options.allowDowntime === true))
        command.error('error: --reboot, --allow-downtime, --continue and --abort need --rolling')
      if (words.length === 0 && !needsNoWords) command.error("error: missing required argument 'command'")
      const afterDashes = root.args.slice(endOfOptions(root.args) + 1)
      // A word before `--` may be a node that the user meant to select, as in `exec --on node1 node2 uptime`.
      if (words.length > afterDashes.length) {
        const mistake = await (await import('./node-as-command.ts')).nodeAsCommand(words, options)
        if (mistake !== undefined) command.error(mistake)
      }
      if (options.rolling === true) end(await (await import('./rolling.ts')).execRolling(words, options))
      else end(await (await import('./command.ts')).exec(words, options))
    })

  const logs = declareCommand(root, 'logs', {
    kind: 'reads',
    connectMs: 5000,
    listed: { group: 'Operate', position: 140, summary: 'show the journal of the etcd service' },
  })
  withHostOptions(logs, ['logs', 'logs --follow --on node2', 'logs inventory.ts --since 10m'])
    .description('show the journal of the etcd service, by default the last 100 lines of each host')
    .argument('[inventory]', 'inventory file')
    .option('-f, --follow', 'print new lines as they are written, until Ctrl-C')
    .option(
      '--since <time>',
      "show all lines since this time: 10m, '2026-11-21 12:00' (time zone of the host), 2026-11-21T12:00:00Z",
    )
    .option('--on <nodes>', 'show only these nodes (names or zones, separated by commas)')
    .action(async (file, options) => end(await (await import('./logs/command.ts')).logs(withFile(options, file))))
}
