import { isLoopback } from '#inventory/network/urls.ts'
import { rejectionIn } from './clients/rejections.ts'

interface Callers {
  /**
   * The addresses of the cluster's hosts. Older releases do not log the port, so any other remote address counts as a
   * client.
   */
  hosts: ReadonlySet<string>
  /** Our own request got through, so a rejected local caller was another program. */
  hasAnswered: boolean
}

/** Removes the rejected clients from a member's log. They are no fault of the member, unlike our own health check. */
export function withoutClients(log: string, callers?: Callers): string {
  return log
    .split('\n')
    .filter((line) => !isOfClient(line, callers))
    .join('\n')
}

function isOfClient(line: string, callers: Callers | undefined): boolean {
  if (remoteAtClientPort.test(line)) return true
  const address = rejectionIn(line)?.address
  if (address === undefined || callers === undefined) return false
  return isLoopback(address) ? callers.hasAnswered : !callers.hosts.has(address)
}

/** Also matches the errors that `rejectionIn` ignores, such as a timeout. */
const remoteAtClientPort = /rejected connection on client endpoint.{2,4}remote-addr": ?"(?!127\.0\.0\.1:|\[::1\]:)/
