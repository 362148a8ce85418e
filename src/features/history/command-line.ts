import { quoteIfNeeded } from '#base/quote.ts'
import { commandTraits } from '#engine/command-traits.ts'

/**
 * Returns the command line for the history. etcd-deploy takes no secrets as arguments, but the words of `exec` and URLs
 * are the user's, and may hold some.
 */
export function commandLine(command: string, args: readonly string[]): string {
  const end = args.includes('--') ? args.indexOf('--') : args.length
  const beforeDashes = args.slice(0, end)
  const { recordsOnly } = commandTraits(command)
  if (recordsOnly !== undefined) {
    const options = beforeDashes.flatMap((word, index) => {
      const nodes = beforeDashes[index + 1] ?? ''
      if (word === '--on') return isPlain(nodes) ? [word, nodes] : []
      return recordsOnly.test(word) || (word.startsWith('--on=') && isPlain(word)) ? word : []
    })
    // The name of the user's program is no secret, but its arguments may be.
    const isOptionOrValue = (word: string, index: number): boolean =>
      word.startsWith('-') || ['--on', '-i', '--inventory'].includes(beforeDashes[index - 1] ?? '')
    // If the user's words begin before the dashes, an argument follows these.
    const beginsAtDashes = beforeDashes.filter((word, index) => !isOptionOrValue(word, index)).length <= 1
    const program = beginsAtDashes ? (args[end + 1] ?? '') : ''
    return [command.split(' ')[0], ...options, ...(isPlain(program) ? ['--', program] : []), hidden].join(' ')
  }
  const words = beforeDashes
    .filter((word, index) => !commonOption.test(word) && !['-i', '--inventory'].includes(beforeDashes[index - 1] ?? ''))
    .map((word, index, all) => (isPlain(word) ? word : isReason(word, all[index - 1]) ? quoteIfNeeded(word) : hidden))
  const line = [...words, ...(end < args.length ? [hidden] : [])].join(' ')
  return line.length > longest ? `${line.slice(0, longest)}${hidden}` : line
}

const hidden = '…'
const longest = 200
/** Options that are left out of the history, because they say nothing about the change. */
const commonOption = /^(-i.*|--inventory(=.*)?|--json|-[vy]+|--verbose|--yes|--accept-new-host-keys)$/

/** The reason of a hold is no secret: the hosts store it, and `status` shows it. */
function isReason(word: string, previous: string | undefined): boolean {
  return (previous === '--hold' || word.startsWith('--hold=')) && !/[\p{C}\p{Zl}\p{Zp}]/u.test(word)
}

function isPlain(word: string): boolean {
  return /^(--[\w-]+=)?[\w.,:/+[\]-]+$/.test(word) && !word.includes('://')
}
