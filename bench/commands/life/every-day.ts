import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { markingPlaybook } from '../../../test/integration/support/marking-playbook.ts'
import { onFirstHost } from '../hosts.ts'
import type { Stopwatch } from '../stopwatch.ts'

export async function look(watch: Stopwatch): Promise<void> {
  await watch.tool('hashkv', () => onFirstHost('etcdctl endpoint hashkv --cluster --command-timeout 10m'))
  await watch.reads('status')
  await watch.reads('status --deep', { byTools: { hashkv: 1 } })
  await watch.reads('member list')
  await watch.reads('space')
  await watch.reads('up', { about: 'nothing to do' })
  for (const command of [
    'plan',
    'inventory',
    'endpoints',
    'history',
    'logs',
    'maintain --dry-run',
    'diagnose',
    'check',
  ])
    await watch.reads(command)
  await watch.reads('exec', { args: ['--', 'hostname'] })
  await writeFile(join(watch.trial.folder, 'mark.ts'), markingPlaybook)
  await watch.changes('run', { args: ['./mark.ts'] })
}

export async function restartAndMaintain(watch: Stopwatch): Promise<void> {
  const { members } = watch.trial.size
  await watch.changes('restart', { args: ['--yes'], byTools: { start: members } })
  await watch.changes('stop', { args: ['--yes'] })
  await watch.changes('start', { byTools: { start: members } })
  const rolling = ['--on', 'node2', '--yes', '--', 'true']
  await watch.changes('exec --rolling', { about: 'one host', args: rolling, byTools: { start: 1 } })
  await watch.changes('maintain')
  await watch.tool('defrag', () => onFirstHost('etcdctl defrag --command-timeout 10m'))
  await watch.changes('space --reclaim', { args: ['--yes'], byTools: { defrag: members } })
}
