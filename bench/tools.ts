import { join, resolve } from 'node:path'

import { environment } from '../test/lab/process.ts'
import type { Command } from './measure.ts'
import type { Peer } from './options.ts'
import { inventoryName, type Site } from './site.ts'

/** The kinds of work on one cluster, in this order. The last one adds shared state to the cluster. */
export const works = ['fresh', 'noop', 'status', 'rotate', 'restart', 'replace', 'shared noop'] as const
export type Work = (typeof works)[number]
export type Tool = 'etcd-deploy' | Peer

/** Returns undefined if the tool has no such command. */
export function commandFor(tool: Tool, work: Work, site: Site): Command | undefined {
  if (tool === 'etcd-deploy') return ownCommand(ownArguments[work], site)
  if (tool === 'released') return ownCommand(ownArguments[work], { ...site, program: site.released })
  if (work === 'replace' || work === 'shared noop') return undefined
  if (work === 'status' && tool !== 'shell') return undefined
  // Compressed or not, the other work is the same.
  if (work !== 'fresh' && tool === 'shell packed') return undefined
  const { folder, ways: hostAccess, release, bin } = site
  const script = join(import.meta.dirname, 'peers', `${scripts[tool] ?? tool}.sh`)
  return {
    args: [script, work, folder, ...hostAccess.hosts.map(({ name, address }) => `${name}=${address}`)],
    env: {
      PATH: `${bin}:${environment.PATH}`,
      SSH_CONFIG: hostAccess.sshConfig,
      RELEASE: release.folder,
      ...(tool === 'shell' ? {} : { PACKED: tool === 'shell packed' ? release.packed : release.tarball }),
      ...(tool === 'mitogen' ? { ANSIBLE_STRATEGY: 'mitogen_linear' } : {}),
    },
  }
}

const scripts: Partial<Record<Peer, string>> = { 'shell packed': 'shell', mitogen: 'ansible' }

/** `names` are inventories in the directory of the site. */
export function ownCommand(
  args: readonly string[],
  {
    folder,
    program = resolve(import.meta.dirname, '../bin/etcd-deploy.js'),
  }: { folder: string; program?: string | undefined },
  names = [inventoryName],
): Command {
  const files = names.map((name) => join(folder, name))
  return { args: [process.execPath, program, ...args, ...files], env: { XDG_STATE_HOME: join(folder, 'state') } }
}

const ownArguments: Record<Work, string[]> = {
  fresh: ['up', '--json'],
  noop: ['up', '--json'],
  'shared noop': ['up', '--json'],
  status: ['status', '--json'],
  rotate: ['rotate-certs', '--yes', '--json'],
  restart: ['restart', '--yes', '--json'],
  replace: ['member', 'replace', 'node3', '--yes', '--json', '-i'],
}
