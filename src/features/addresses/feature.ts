import { words } from '#base/suggest.ts'
import { hostRecordRules } from '#observe/claim-rules.ts'
import type { Feature } from '#session/feature.ts'
import { changeArguments } from './change-line.ts'
import { addChangeIp } from './cli.ts'
import { operationName } from './operation-name.ts'

export const addresses: Feature = {
  commands: [addChangeIp],
  operations: {
    [operationName]: {
      claim: hostRecordRules(
        (is) =>
          is.object({
            moves: is.moves,
            keepsOld: is.list(is.name).optional(),
            copy: is.matching(/^member\.before-change-ip-\d{8}T\d{6}Z$/).optional(),
          }),
        ({ moves }) => words`change-ip ${changeArguments(moves) ?? []}`,
      ),
      load: async () => (await import('./recorded.ts')).recordedAddressChange,
      forEdit: async () => (await import('./for-edit.ts')).neededAddressChange,
    },
  },
}
