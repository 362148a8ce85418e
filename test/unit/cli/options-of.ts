import { program } from '#cli/program.ts'
import { below } from '../../docs/parse-call.ts'

/** Returns the options that the command of this line gets. It does not run. */
export async function optionsOf(line: string): Promise<object> {
  const root = program('0.0.0', () => {})
  let options = {}
  for (const command of below(root)) command.action(() => void (options = command.opts()))
  await root.parseAsync(line.split(' '), { from: 'user' })
  return options
}
