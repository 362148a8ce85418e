import { InvalidArgumentError, Option, type Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import type { LeafKind } from '#pki/leaf.ts'
import { allowUndelivered, withChangeOptions, useBackup, withFile } from '#session/command-options.ts'
import { declareCommand } from '#session/declare-command.ts'
import { daysOf } from '#session/options.ts'
import type { RotateOptions } from './command.ts'

export function addRotateCerts(root: Command, end: (code: ExitCode) => void): void {
  const rotateCerts = declareCommand(root, 'rotate-certs', {
    kind: 'renews',
    variants: { '--ca': { kind: 'changes' } },
    listed: { group: 'Operate', position: 60, summary: 'renew the certificates, or replace the CA, without downtime' },
  })
  const rotate = withChangeOptions(rotateCerts, [
    'rotate-certs',
    'rotate-certs --if-expiring 30d --yes',
    'rotate-certs --ca',
    'rotate-certs --ca --continue',
  ])
    .description(
      'renew the certificates of the members without a restart, or with --ca replace the CA without downtime',
    )
    .argument('[inventory]', 'inventory file')
    .option('--only <kinds>', 'renew only these kinds: server, peer, client, separated by commas', kindsOption)
    .option(
      '--if-expiring <days>',
      'renew only certificates that expire within this time (30d); prints nothing if there are none',
      daysOption,
    )
    .option(
      '--ca',
      'replace the CA, by that of tls.signer if it is set, in three stages: trust both CAs, renew all certificates, trust only the new CA',
    )
    .option('--continue', 'continue the CA rotation after its pause')
    .option('--no-pause', 'skip all pauses, if no clients run outside the hosts')
    .option('--allow-undelivered <names>', allowUndelivered)
    .option('--abort', 'return to the old CA; possible until members trust only the new one')
    .addOption(new Option('--to <ca>', 'use the CA that was imported with certs import-ca').choices(['imported']))
    .option(
      '--old-passphrase <source>',
      'first change the passphrase of the CA keys from this one to that of the inventory: prompt, env:NAME or file:PATH',
    )
    .option('--no-snapshot', 'save no snapshot before a CA rotation')
    .option('--use-backup', useBackup)
    .action(async (file, options) => {
      refuseWithoutCa(rotate, options)
      end(await (await import('./command.ts')).rotateCerts(withFile(options, file)))
    })
}

/** Rejects options of the CA rotation without `--ca`, and options of a renewal with it. */
function refuseWithoutCa(command: Pick<Command, 'error'>, options: RotateOptions): void {
  const { ca, only, ifExpiring } = options
  const ofCa = [
    options.continue === true ? '--continue' : undefined,
    options.pause === false ? '--no-pause' : undefined,
    options.allowUndelivered === undefined ? undefined : '--allow-undelivered',
    options.abort === true ? '--abort' : undefined,
    options.to === undefined ? undefined : '--to',
    options.snapshot === false ? '--no-snapshot' : undefined,
    options.useBackup === true ? '--use-backup' : undefined,
  ].find((option) => option !== undefined)
  if (ca !== true && ofCa !== undefined) command.error(`error: ${ofCa} requires --ca`)
  if (ca === true && (only !== undefined || ifExpiring !== undefined))
    command.error('error: --only and --if-expiring cannot be used with --ca, which renews all certificates')
}

function kindsOption(text: string): LeafKind[] {
  return text.split(',').map((word) => {
    const kind = (['server', 'peer', 'client'] as const).find((each) => each === word.trim())
    if (kind === undefined) throw new InvalidArgumentError('The kinds are server, peer and client.')
    return kind
  })
}

function daysOption(text: string): number {
  const days = daysOf(text)
  if (days === undefined) throw new InvalidArgumentError('Write days like 30d.')
  return days
}
