import { resolve } from 'node:path'

import { exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { subjectProblem } from '#inventory/names.ts'
import { withLocalSession } from '#session/local-session.ts'
import type { CommonOptions } from '#session/options.ts'
import { issueClient } from '../issue-client.ts'
import { daysOption } from './options.ts'

export interface IssueOptions extends CommonOptions {
  cn?: string | false
  org?: string
  san?: string[]
  days?: string
  out?: string
}

export function certsIssue(name: string, options: IssueOptions): Promise<ExitCode> {
  return withLocalSession({ ...options, changes: 'certs issue' }, async (session) => {
    // The name becomes part of file names, where "ca" would overwrite ca.crt.
    if (!/^[A-Za-z0-9][\w.@:-]{0,62}$/.test(name) || name === 'ca')
      throw usageError(`${name} is not a valid client name: use at most 63 letters, digits and . _ - @ :, and not "ca"`)
    const days = daysOption(options.days, '--days', 1)
    const { cn, org, san } = options
    if (cn === '') throw usageError('--cn is empty', 'for a certificate without a common name, use --no-cn')
    for (const [option, text] of Object.entries({ '--cn': cn, '--org': org })) {
      const problem = typeof text === 'string' ? subjectProblem(64)(text) : undefined
      if (problem !== undefined) throw usageError(`${option} ${problem}`)
    }
    const wishes = { ...(cn !== undefined && { cn }), ...(org && { org }), ...(san && { san }), ...(days && { days }) }
    await issueClient(session, name, wishes, resolve(options.out ?? name))
    return exitCode.done
  })
}
