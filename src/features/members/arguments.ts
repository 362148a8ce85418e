import * as z from 'zod'

import type { OperationRecord } from '#engine/operation.ts'
import type { Endpoints, Node } from '#inventory/model.ts'
import type { ReplacedLines } from '#inventory/source/replaced-lines.ts'
import { argumentsReader, trustedObject } from '#session/operation/arguments.ts'

/**
 * Reads the arguments in the records of `member add`, `member remove` and `member replace`. For their address changes,
 * see `movesRecorded`.
 */
export const memberOperationArgs = argumentsReader({
  node: z.string(),
  /** The ID of the member that leaves. Empty if only its host is cleaned up. */
  id: z.string(),
  at: trustedObject<Endpoints>(),
  /** The node that joins, or that a removal deletes from the inventory. `edit` has the deleted lines. */
  host: trustedObject<Node>(),
  edit: trustedObject<ReplacedLines>(),
  /** The operation that `--abort` brings back. */
  replaced: trustedObject<OperationRecord>(),
})
