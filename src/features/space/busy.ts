import { exitCode } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import type { EtcdChange } from '#desired/state.ts'
import type { Probe } from '#engine/playbook.ts'
import type { Cluster } from '#inventory/model.ts'
import { answerOf, withAnswer } from '#observe/probe/answers.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'

/** Finds a running backup or defragmentation. */
export function busyProbe({ service }: Pick<Cluster, 'service'>): Probe {
  return { name: 'busy', script: { text: busy, args: [service.name, '0'] } }
}

/**
 * Waits for running backups and defragmentations on all hosts, because a host may be backing up another host's member.
 */
export function waitsForBusy({ service }: Cluster, observed: ObservedState): EtcdChange[] {
  return reachedHosts(observed).flatMap(([host, hostState]): EtcdChange[] => {
    const work = answerOf(hostState, 'busy')?.stdout.trim() ?? ''
    if (work === '') return []
    const what = `wait for the running ${work}`
    const cancel = `or cancel the backup: ${suggest`exec --sudo --on ${host} -- systemctl stop ${service.name}-backup`}`
    return [
      {
        host,
        what,
        why: 'no defragmentation may begin meanwhile',
        waits: true,
        script: { text: busy, args: [service.name, String(60 * longestMinutes)] },
        timeoutMs: 2 * 60_000 * longestMinutes,
        predict: (before) => withAnswer(before, host, 'busy', ''),
        explain: () => ({
          host,
          message: `the ${work} still runs after ${longestMinutes} minutes`,
          tried: what,
          next: ['run the same command again to wait longer', ...(work === 'backup' ? [cancel] : [])],
          exitCode: exitCode.refused,
        }),
      },
    ]
  })
}

const longestMinutes = 10
const busy = shellFile(import.meta.url, './busy.sh')
