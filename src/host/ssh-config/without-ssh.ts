import { readFile } from 'node:fs/promises'

import { DeployError, exitCode } from '#base/errors.ts'
import { expandHome } from '#base/home.ts'
import type { SshTarget } from '#inventory/model.ts'
import { matchesPatterns } from '../known-hosts/entries.ts'

type Target = Pick<SshTarget, 'host' | 'port' | 'defaulted'>

/** Without `ssh`, the configuration is not applied, so a connection could reach another machine or skip a jump host. */
export async function refuseIgnoredConfig(config: string, target: Target): Promise<void> {
  const text = await readFile(expandHome(config), 'utf8').catch(() => '')
  const setting = findSettingFor(text, target)
  if (setting === undefined) return
  throw new DeployError({
    host: target.host,
    code: 'ssh-config-needs-ssh',
    message: `${setting.keyword} in ${config}:${setting.line} may apply to this host, but reading that file needs OpenSSH’s \`ssh\`, which is not installed`,
    next: ['install openssh-client', 'or set ssh.config: false in the inventory, to connect without that file'],
    exitCode: exitCode.usage,
  })
}

/** Returns the first line that could change the connection. Only `ssh` can evaluate `Match` and `Include`, so both count. */
export function findSettingFor(text: string, target: Target): { keyword: string; line: number } | undefined {
  let mayApply = true
  for (const [index, line] of text.split('\n').entries()) {
    const [, keyword = '', value = ''] = /^\s*"?(\w+)"?[\s=]+(.*)/.exec(line) ?? []
    const name = keyword.toLowerCase()
    if (name === 'host') mayApply = matchesPatterns(patternsIn(value), target.host.toLowerCase())
    else if (name === 'match') mayApply = true
    else if (mayApply && changesConnection(name, value.trim(), target)) return { keyword, line: index + 1 }
  }
  return undefined
}

function patternsIn(value: string): string[] {
  return value
    .replace(/(^|\s)#.*/, '')
    .replaceAll(/["']/g, '')
    .split(/\s+/)
}

function changesConnection(keyword: string, value: string, { port, defaulted }: Target): boolean {
  if (keyword === 'port' && value === String(port)) return false
  const key = overriddenBy.get(keyword)
  return key === undefined ? alwaysUsed.has(keyword) : defaulted.includes(key)
}

const alwaysUsed = new Set(['include', 'hostname', 'canonicalizehostname', 'hostkeyalias', 'identitiesonly'])

/** The other keywords that `applySshConfig` uses, each with the key of the inventory that wins against it. */
const overriddenBy = new Map<string, Target['defaulted'][number]>([
  ['port', 'port'],
  ['user', 'user'],
  ['proxyjump', 'jump'],
  ['proxycommand', 'jump'],
  ['identityfile', 'key'],
  ['identityagent', 'agent'],
  ['userknownhostsfile', 'knownHosts'],
  ['globalknownhostsfile', 'knownHosts'],
])
