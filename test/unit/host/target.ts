import type { SshTarget } from '#inventory/model.ts'

/** A target without keys, agent, jump hosts or configuration, except for the given settings. */
export function sshTarget(more: Partial<SshTarget> = {}): SshTarget {
  return {
    transport: 'ssh2',
    host: '127.0.0.1',
    port: 22,
    user: 'ana',
    key: [],
    agent: false,
    jump: [],
    knownHosts: [],
    config: false,
    sudo: false,
    defaulted: [],
    ...more,
  }
}
