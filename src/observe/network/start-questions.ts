import { rejectionIn } from '../clients/rejections.ts'

// Before its start, a member asks each peer whether its cluster was replaced (refuse-if-replaced.sh), and the peer
// logs a failed handshake. A member that really distrusts a peer causes the same line, but many times a second.

/** The question is repeated after about a second while another peer is silent. */
export const maxQuestionsPerSecond = 2

/** The address of the caller, if this line of a member's log may come from such a question. */
export function possibleAsker(line: string): string | undefined {
  const rejection = rejectionIn(line.replace(' on peer endpoint', ''))
  return rejection?.reason === 'distrusts-member' && !rejection.isAtClientPort ? rejection.address : undefined
}

/** Removes the lines of these questions, which would look like a wrong certificate. */
export function withoutStartQuestions(log: string): string {
  const lines = log.split('\n')
  const byCallerAndSecond = Map.groupBy(
    lines.filter((line) => possibleAsker(line) !== undefined),
    (line) => `${possibleAsker(line)} ${/\d\d:\d\d:\d\d/.exec(line)?.[0]}`,
  )
  const questions = new Set(
    [...byCallerAndSecond.values()].filter(({ length }) => length <= maxQuestionsPerSecond).flat(),
  )
  return lines.filter((line) => !questions.has(line)).join('\n')
}
