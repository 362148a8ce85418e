import { hostOutput, type NodeName } from '../../lab/lab.ts'

/** Kills the processes of sshd that serve the present connections. Their commands keep running. */
export async function cutSessions(host: NodeName): Promise<void> {
  await hostOutput(
    host,
    `for session in $(pgrep -P "$(systemctl show -p MainPID --value ssh)"); do
       kill -KILL $(pgrep -P "$session") "$session" || :
     done`,
  )
}
