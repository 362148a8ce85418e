import { Command } from '@commander-js/extra-typings'

import { useFeatures } from '#base/feature-list.ts'
import { manual } from '#base/manual.ts'
import { suggestFor } from '#base/suggest.ts'
import { allFeatures } from '#features/all.ts'
import { examples } from '#session/command-options.ts'
import { addCompletion } from './completion-program.ts'
import { showInGroups } from './overview.ts'
import { expandPathOptions } from './path-options.ts'
import { keepRepeatedOptions } from './repeated-options.ts'

/** Declares all commands. Each one loads its code only when it is called. */
export function program(version: string, end: (code: number) => void): Command {
  const root = new Command('etcd-deploy')
    .description('Deploys and operates etcd clusters on plain Linux hosts over SSH.')
    .version(version, '-V, --version', 'print the version')
    .exitOverride()
    .showHelpAfterError('(etcd-deploy --help lists the commands)')
    .addHelpText('after', () => `\nManual: ${manual('docs/README.md')}`)
    .addHelpText(
      'after',
      examples(['up inventory.ts', 'status', 'plan --detailed-exitcode', 'snapshot save backup.db']),
    )

  root.hook('preAction', (_, command) => {
    for (const warning of expandPathOptions(command)) process.stderr.write(`! ${warning}\n`)
    suggestFor(command.getOptionValue('inventory') as string | undefined)
  })
  useFeatures(allFeatures)
  for (const addCommands of allFeatures.flatMap(({ commands }) => commands)) addCommands(root, end)
  addCompletion(root, end)
  keepRepeatedOptions(root)
  showInGroups(root)
  // Otherwise `upgrade --version 3.6.18` would print our version, and succeed.
  root.enablePositionalOptions()
  return root
}
