import type { ZodType } from 'zod'

import type { Suggestion } from '#base/suggest.ts'
import { declaredOperations } from '#engine/declared-operations.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster } from '#inventory/model.ts'
import type { HostValueSchemas } from './parse/values.ts'

/**
 * The record of an unfinished operation is stored on the hosts too, so that another controller can resume it. The part
 * of an operation record that a host may supply. Root on a host can write any record there, so the schema admits only
 * names, addresses, versions and numbers: no code, no command and no path of the controller.
 */
export interface HostRecordRules<Args = OperationRecord['args']> {
  /**
   * Returns the schema of the arguments, which drops unknown keys. The schema must accept its own result, because a
   * suspended record is written back to the hosts.
   */
  args(is: HostValueSchemas, cluster: Cluster): ZodType<Args>
  /** The words after `etcd-deploy` that repeat the arguments. */
  command(args: Args): Suggestion
}

/** Infers the arguments of `command` from the schema. `is` has the parts of zod, which `--help` must not load. */
export function hostRecordRules<Args extends OperationRecord['args']>(
  args: HostRecordRules<Args>['args'],
  command: HostRecordRules<Args>['command'],
): HostRecordRules {
  return { args, command }
}

export interface DeclaresHostRecord {
  /** The arguments that the record of a host may have, and the command that repeats them. */
  claim: HostRecordRules
}

/** Returns undefined for an operation that this version does not know. */
export function hostRecordRulesOf(name: string): HostRecordRules | undefined {
  return declaredOperations<DeclaresHostRecord>().get(name)?.claim
}
