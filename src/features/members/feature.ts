import { words } from '#base/suggest.ts'
import { hostRecordRules } from '#observe/claim-rules.ts'
import type { Feature } from '#session/feature.ts'
import { addMemberCommands } from './cli.ts'

export const members: Feature = {
  commands: [addMemberCommands],
  operations: {
    'member add': {
      claim: hostRecordRules(
        (is) => is.object({ node: is.name, at: is.endpoints.optional() }),
        ({ node }) => words`member add ${node}`,
      ),
      load: async () => (await import('./recorded.ts')).recordedAddition,
      forEdit: async () => (await import('./for-edit.ts')).neededAdditions,
    },
    'member remove': {
      claim: hostRecordRules(
        (is) => is.object({ node: is.word, id: is.id.or(is.literal('')) }),
        ({ node }) => words`member remove ${node}`,
      ),
      load: async () => (await import('./recorded.ts')).recordedRemoval,
      forEdit: async () => (await import('./for-edit.ts')).neededRemovals,
    },
    'member replace': {
      claim: hostRecordRules(
        (is) => is.object({ node: is.name, id: is.id, moves: is.moves, at: is.endpoints.optional() }),
        ({ node, moves: [move] }) =>
          words`member replace ${node} ${move !== undefined && words`--with ${move.to.peer.address}`}`,
      ),
      load: async () => (await import('./recorded.ts')).recordedReplacement,
    },
  },
}
