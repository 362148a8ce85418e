import { Option, type Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import { revocationReasons, type RevocationReason } from '#pki/revocation/reasons.ts'
import { acceptNewHostKeys, allowDowntime, withInventoryOptions, verbose, withFile } from '#session/command-options.ts'
import { declareCommand, declareParent } from '#session/declare-command.ts'
import { addSignerCommands } from '../signer/cli.ts'

/**
 * Adds `certs` and its subcommands. The lists of strings are the examples in the help. `CommandTraits` explains the
 * other keys: a command of the kind `renews` must work without one host, `needs: 'the inventory'` marks one that works
 * without any, and `connectMs` limits the wait for a host that is switched off.
 */
export function addCerts(root: Command, end: (code: ExitCode) => void): void {
  const certs = declareParent(root, 'certs', {
    group: 'Operate',
    position: 70,
    summary: 'list, issue, export and revoke certificates; import a CA',
  }).description('list, issue, export and revoke certificates; import a CA; request them from your own')

  const list = declareCommand(certs, 'list', { kind: 'reads', connectMs: 5000 })
  withInventoryOptions(list, ['certs list', 'certs list prod.ts --json', 'certs list --local --max-days 30'])
    .description('list every certificate in pki/, on the disks of the hosts, and presented by the members')
    .argument('[inventory]', 'inventory file')
    .option('--json', 'print one JSON object')
    .option('--all', 'include replaced certificates that are no longer valid')
    .option('--wide', 'also show the subject, key, start, serial number and names of each, as in a pipe')
    .option('--local', 'list only the certificates in pki/, without connecting to the hosts')
    .option('-v, --verbose', verbose)
    .option('--accept-new-host-keys', acceptNewHostKeys)
    .option('--max-days <days>', 'exit with code 4 if a certificate in use expires within this number of days')
    .action(async (file, options) => end(await (await import('./list.ts')).certsList(withFile(options, file))))

  const issue = declareCommand(certs, 'issue', { kind: 'renews', needs: 'the inventory' })
  withInventoryOptions(issue, [
    'certs issue apiserver --out /etc/kubernetes/pki/etcd-client',
    'certs issue backup --cn backup --org ops --days 90',
  ])
    .description('issue or renew a client certificate, and write ca.crt, NAME.crt and NAME.key')
    .argument('<name>', 'name of the client; its settings under tls.clients in the inventory apply')
    .option('--cn <name>', 'common name, which is the etcd user if authentication is enabled (default: NAME)')
    .option('--no-cn', 'no common name, for a client of the JSON gateway that logs in with a password')
    .option('--org <name>', 'organization')
    .option('--san <names>', 'DNS names and IP addresses, separated by commas', commas)
    .option('--days <days>', 'days until it expires (default: tls.leafDays of the inventory)')
    .option('--out <dir>', 'directory for the files (default: ./NAME)')
    .option('--accept-new-host-keys', `with state: ${acceptNewHostKeys}`)
    .action(async (name, options) => end(await (await import('./issue.ts')).certsIssue(name, options)))

  const exportClient = declareCommand(certs, 'export', { kind: 'reads', needs: 'the inventory' })
  withInventoryOptions(exportClient, [
    'certs export apiserver --format secret --out secret.yaml',
    'certs export backup --format p12 --out backup.p12',
  ])
    .description('export an issued client certificate as PEM files, PKCS#12 or a Kubernetes Secret')
    .argument('<name>', 'name of the client')
    .addOption(new Option('--format <format>', 'output format').choices(['pem', 'p12', 'secret']).makeOptionMandatory())
    .option('--out <path>', 'directory (pem, default ./NAME) or file (p12, default ./NAME.p12; secret, default stdout)')
    .option(
      '--password <source>',
      'where the password of the PKCS#12 file comes from: prompt (default), env:NAME or file:PATH',
    )
    .action(async (name, options) => end(await (await import('./export.ts')).certsExport(name, options)))

  // Controllers may share `pki/` through the hosts. With `required`, this command fails if it cannot fetch that copy.
  const revoke = declareCommand(certs, 'revoke', { kind: 'renews', sharedState: 'required', connectMs: 10_000 })
  withInventoryOptions(revoke, [
    'certs revoke backup --reason keyCompromise',
    'certs revoke backup --previous',
    'certs revoke 5F2A…',
  ])
    .description('revoke a certificate, and restart the members that may have connections with it')
    .argument('<name-or-serial>', 'name of a client or member, or the serial number of one certificate')
    .addOption(
      new Option('--reason <reason>', 'reason in the revocation list')
        .choices(Object.keys(revocationReasons) as RevocationReason[])
        .default('unspecified' as const),
    )
    .option('--previous', 'revoke only the replaced certificates of this name, and keep the current one')
    .option('--allow-downtime', allowDowntime)
    .option('--json', 'print JSON, one object in each line')
    .option('-v, --verbose', verbose)
    .option('--accept-new-host-keys', acceptNewHostKeys)
    .action(async (what, options) => end(await (await import('./revoke.ts')).certsRevoke(what, options)))

  const importCa = declareCommand(certs, 'import-ca', { kind: 'changes', needs: 'the inventory' })
  withInventoryOptions(importCa, [
    'certs import-ca --ca-cert ca.crt --ca-key ca.key',
    'certs import-ca prod.ts --p12 ca.p12 --passphrase file:ca.pass',
  ])
    .description('import an existing CA, before the first up or for rotate-certs --ca --to imported')
    .argument('[inventory]', 'inventory file')
    .option('--ca-cert <file>', 'certificate of the CA, PEM or DER')
    .option('--ca-key <file>', 'its private key, PEM or DER')
    .option('--p12 <file>', 'PKCS#12 file with the certificate and the key')
    .option('--crl <file>', 'its revocation list, so that revoked certificates stay revoked')
    .option(
      '--passphrase <source>',
      'where the passphrase of an encrypted key comes from: prompt (default), env:NAME or file:PATH',
    )
    .option('--accept-new-host-keys', `with state: ${acceptNewHostKeys}`)
    .action(async (file, options) => end(await (await import('./import-ca.ts')).certsImportCa(withFile(options, file))))

  addSignerCommands(certs, end)
}

function commas(text: string): string[] {
  return text.split(',').map((name) => name.trim())
}
