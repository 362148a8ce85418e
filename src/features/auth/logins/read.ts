import { shellFile } from '#base/shell-file.ts'
import { runScript } from '#engine/run-script.ts'
import type { NodeName } from '#inventory/model.ts'
import { timeIn } from '#observe/clients/parse.ts'
import { logsRejections } from '#observe/clients/read.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { logFileOf } from '#observe/member-log.ts'

/** etcd logs the user of a failed login, but not its address. */
export interface FailedLogin {
  user: string
  /** By the controller's clock. */
  atMs: number
}

export interface LoginReading {
  atMs: number
  failures: FailedLogin[]
  /** The members on connected hosts whose log could not be read, or omits warnings. */
  unread: NodeName[]
}

/** Reads the recent failed logins from the logs of all members, with one command per host. */
export async function readFailedLogins({ cluster, connections, signal }: ObserveContext): Promise<LoginReading> {
  const answers = await Promise.all(
    cluster.nodes.map(async (node) => {
      const connection = connections.get(node.name)
      if (connection?.kind !== 'connected') return { name: node.name, failures: [] }
      const script = { text, args: [cluster.service.name, logFileOf(node), String(lookBackS)] }
      const options = { what: 'read the failed logins', signal, timeoutMs: 10_000 }
      const result = await runScript(connection.host, script, options).catch(() => undefined)
      signal.throwIfAborted()
      const isRead = result?.code === 0 && !/^log-unread$/m.test(result.stdout) && logsRejections(node)
      return { name: node.name, failures: isRead ? parseFailedLogins(result.stdout, Date.now()) : undefined }
    }),
  )
  return {
    atMs: Date.now(),
    failures: answers.flatMap(({ failures = [] }) => failures),
    unread: answers.flatMap(({ name, failures }) => (failures === undefined ? name : [])),
  }
}

/**
 * Parses the output of read-failed-logins.sh, and converts the host's times to the controller's clock. `atMs` is when
 * the controller got the output.
 */
export function parseFailedLogins(output: string, atMs: number): FailedLogin[] {
  const hostClockMs = 1000 * Number(/^clock (\S+)/.exec(output)?.[1])
  return output.split('\n').flatMap((line) => {
    const user = userIn(line)
    const ageMs = hostClockMs - timeIn(line)
    // After the clock was set back, old lines seem to be from the future.
    return user !== undefined && ageMs > -2000 ? { user, atMs: atMs - ageMs } : []
  })
}

/** The first pattern is of zap's formats `json` and `console`, the second of etcd 3.3 and 3.4. */
function userIn(line: string): string | undefined {
  const json = /invalid authentication was requested(?:",|\s+\{)"user": ?("(?:[^"\\]|\\.)*")/.exec(line)?.[1]
  if (json === undefined) return /: invalid authentication request to user (.+) was issued$/.exec(line)?.[1]
  try {
    return JSON.parse(json) as string
  } catch {
    return undefined
  }
}

const text = shellFile(import.meta.url, './read-failed-logins.sh')
const lookBackS = 300
