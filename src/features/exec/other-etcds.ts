import { refusedError } from '#base/errors.ts'
import type { Probe } from '#engine/playbook.ts'
import { answerOf, playbookProbe } from '#observe/probe/answers.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { confirmedOr } from '#session/confirm.ts'
import type { Session } from '#session/session.ts'

export function etcdCountProbe(): Probe {
  return playbookProbe({ name: 'etcds', script: { text: 'grep -lsx etcd /proc/[0-9]*/comm | wc -l' } })
}

/** A reboot also stops the members of other clusters on the same hosts, and no quorum check protects these. */
export async function confirmOtherEtcds({ ask, on: selectedNodes }: Session, observed: ObservedState): Promise<void> {
  const shared = reachedHosts(observed)
    .filter(([name, host]) => selectedNodes?.has(name) !== false && Number(answerOf(host, 'etcds')?.stdout) > 1)
    .map(([name]) => name)
  if (shared.length === 0) return
  const message = `another etcd runs on ${shared.join(', ')}, and reboots can cost its cluster the quorum`
  await confirmedOr(
    ask,
    { question: `${message}. Continue?`, flag: '--allow-downtime' },
    refusedError({
      message,
      tried: 'count the processes of etcd on each host',
      next: 'check that the other cluster is healthy, then take one host at a time: add --on NODE --allow-downtime',
    }),
  )
}
