import { Option, type CommandUnknownOpts } from '@commander-js/extra-typings'

import { wholeName } from '#session/command-options.ts'

const sshLogin = { user: 'ssh-user', key: 'ssh-key' }
const sshSudo = { sudo: 'ssh-sudo' }
const deliveries = { without: 'allow-undelivered' }

/** For each command, the options of earlier releases with their present names. A second word precedes the value. */
const renamed: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  init: { ...sshLogin, ...sshSudo },
  adopt: { ...sshLogin, ...sshSudo, output: 'out' },
  'state fetch': { ...sshLogin, ...sshSudo },
  'state restore': sshLogin,
  'certs export': { 'password-env': 'password env:', 'password-file': 'password file:' },
  'certs import-ca': {
    cert: 'ca-cert',
    key: 'ca-key',
    'passphrase-env': 'passphrase env:',
    'passphrase-file': 'passphrase file:',
  },
  'rotate-certs': deliveries,
  'tls enable': deliveries,
  'auth enable': deliveries,
  history: { last: 'limit' },
}

/** Adds a hidden option for each old spelling. It passes its value to the present one, with all checks of that. */
export function acceptReleasedSpellings(command: CommandUnknownOpts): void {
  for (const [old, present] of Object.entries(renamed[wholeName(command).replace(/^\S+ /, '')] ?? {})) {
    const [name, prefix = ''] = present.split(' ')
    // The types of commander omit that a command is an event emitter.
    const emitter = command as CommandUnknownOpts & Pick<NodeJS.EventEmitter, 'emit'>
    const option = new Option(`--${old} <value>`).hideHelp()
    command.addOption(option).on(`option:${old}`, (value: string) => {
      command.setOptionValue(option.attributeName(), undefined)
      emitter.emit(`option:${name}`, prefix + value)
    })
  }
  for (const below of command.commands) acceptReleasedSpellings(below)
}
