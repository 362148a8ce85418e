import { cluster, scenarios, type Scenario } from '../scenarios.ts'

// Each command that may change a host is in one of the tables of this file, under the name with which it is declared.

/** A call that stops a member, and the cluster on which it does so. */
export interface Trial extends Pick<Scenario, 'begin' | 'setUp'> {
  call: string
}

const plain = cluster({ tls: 'off' })
const withTls = cluster({})
const found = ['disown', 'adopt 10.0.0.1 --cluster prod --ssh-user root']

/** The commands that obey each entry of `stopChecks`, as the entry says. */
export const obeying: Record<string, Trial[]> = {
  up: [{ ...cluster({ tls: 'off' }, 'tune'), call: 'up' }],
  restart: [{ ...plain, call: 'restart' }],
  run: [{ ...plain, call: 'run playbook.ts' }],
  upgrade: [{ ...plain, call: scenarios['upgrade']?.commands[0] ?? '' }],
  'exec --rolling': [{ ...plain, call: 'exec --rolling -- true' }],
  'space --reclaim': [{ ...cluster({ tls: 'off' }, 'fill 10%'), call: 'space --reclaim' }],
  'change-ip': [{ ...cluster({ tls: 'off', hasSecondAddresses: true }), call: 'change-ip --map 10.0.0.1=10.0.1.1' }],
  'tls enable': [{ ...plain, call: 'tls enable' }],
  'tls isolate-peers': [{ ...withTls, call: 'tls isolate-peers' }],
  'rotate-certs --ca': [{ ...withTls, call: 'rotate-certs --ca' }],
  'adopt --convert': [{ ...cluster({}, ...found), call: 'adopt --convert' }],
  'adopt --revert': [{ ...cluster({}, ...found, 'adopt --convert @convert-member.sh'), call: 'adopt --revert node2' }],
  'auth enable': [
    { ...cluster({ tls: 'off' }, 'add-password'), call: 'auth enable' },
    { ...cluster({ tls: 'off', hasPassword: true }, 'change-password'), call: 'auth enable --reset-root' },
  ],
  'auth rotate-key': [{ ...cluster({ tls: 'off', hasPassword: true }), call: 'auth rotate-key' }],
}

/** A lost member cannot be replaced without the login, so consent lets the reset cost the quorum for a moment. */
export const resetWithLostMember: Trial = {
  ...cluster({ tls: 'off', hasPassword: true }, 'change-password', 'wipe node3'),
  call: 'auth enable --reset-root',
}

/** With `stop`, consent overrides every check. */
export const stopping: Record<string, Trial[]> = {
  stop: [
    { ...plain, call: 'stop' },
    { ...plain, call: 'stop --on node2' },
  ],
}

/** To name the member is the consent. The other checks apply if that member is healthy. */
export const removing: Record<string, Trial[]> = {
  'member remove': [{ ...plain, call: 'member remove node2' }],
  'member replace': [{ ...plain, call: 'member replace node2' }],
}

/** The commands that end the cluster, or replace its data. No check may prevent that. */
export const ending: Record<string, Trial[]> = {
  down: [{ ...plain, call: 'down' }],
  recover: [
    { ...cluster({ tls: 'off' }, 'put first', 'kill node2', 'kill node3'), call: 'recover --gone node2,node3' },
  ],
  'snapshot restore': [
    { ...cluster({ tls: 'off' }, 'snapshot save backup.db'), call: 'snapshot restore --replace backup.db' },
  ],
}

/** The commands that stop members in a case that the model lacks, each with the command whose trial stands for it. */
export const stoppingLike: Record<string, { command: string; why: string }> = {
  adopt: { command: 'up', why: 'it restarts members with the step rollingRestart, if they must trust a new CA' },
  'certs revoke': { command: 'restart', why: 'it ends open connections with a restartStep; the model has none' },
  maintain: { command: 'space --reclaim', why: 'it runs the stages of that command' },
  'state restore': { command: 'snapshot restore', why: 'it writes pki/, and then runs that command' },
}

/** The other commands that may change a host. A command that stops a member must not be listed here. */
export const stoppingNoMember = [
  'auth disable',
  'certs request',
  'exec',
  'keys restore',
  'member add',
  'rotate-certs',
  'start',
  'state fetch',
  'state passphrase',
  'state resolve',
]
