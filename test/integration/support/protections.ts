import { hostOutput, type NodeName } from '../../lab/lab.ts'

/** The protections of etcd 3.6, as its variables. */
export const allProtections = [
  'ETCD_AUTO_COMPACTION_RETENTION=1h',
  'ETCD_FEATURE_GATES=InitialCorruptCheck=true,CompactHashCheck=true',
  'ETCD_WATCH_PROGRESS_NOTIFY_INTERVAL=5s',
]

/** Reads these variables from the process of a member. */
export async function runningProtections(host: NodeName): Promise<string[]> {
  const environment = await hostOutput(host, 'cat /proc/$(systemctl show etcd -p MainPID --value)/environ')
  return environment.split('\0').filter((line) => /^ETCD_(AUTO_COMPACTION|FEATURE_GATES|WATCH_PROGRESS)/.test(line))
}
