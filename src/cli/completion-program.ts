import { Argument, type Command } from '@commander-js/extra-typings'

import { exitCode, type ExitCode } from '#base/errors.ts'
import { withExamples } from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'
import type { CompletionShell } from './completion-scripts.ts'

export function addCompletion(root: Command, end: (code: ExitCode) => void): void {
  const shells: CompletionShell[] = ['bash', 'zsh', 'fish']
  const completion = declareCommand(root, 'completion', {
    kind: 'reads',
    needs: 'nothing',
    listed: { group: 'Reference', position: 20, summary: 'print a script for completion in bash, zsh or fish' },
  })
  withExamples(completion, ['completion bash', 'completion fish'])
    .description('print a script with which a shell completes commands, options and nodes')
    .addArgument(new Argument('<shell>', 'the shell').choices(shells))
    .argument('[words...]', 'after --: print only what can follow these words; the script uses this')
    .action(async (shell, words) => {
      const [{ scripts }, { completions }] = await Promise.all([
        import('./completion-scripts.ts'),
        import('./completions.ts'),
      ])
      process.stdout.write(words.length === 0 ? scripts[shell] : await completions(root, shell, words))
      end(exitCode.done)
    })
}
