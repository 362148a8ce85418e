import { setTimeout as sleep } from 'node:timers/promises'

import { containers } from '../lab/docker.ts'
import { allHosts, labHost, onHost, type HostName } from '../lab/lab.ts'

export interface Journal {
  host: HostName
  /** The journal of etcd's unit and of failed units. */
  text: string
}

const deadlineMs = 5000

/** Returns the journals of all hosts of the lab since that time in Unix milliseconds. If a host does not answer, its text is the reason. */
export async function readJournals(sinceMs: number): Promise<Journal[]> {
  const states = (await inTime(containers())) ?? new Map<string, string>()
  const hosts = allHosts.filter((host) => states.has(labHost(host).container))
  return Promise.all(
    hosts.map(async (host) => {
      const state = states.get(labHost(host).container) ?? ''
      if (state !== 'running') return { host, text: `the host is ${state}` }
      const answer = await inTime(onHost(host, script(sinceMs)))
      return { host, text: answer === undefined ? `no answer within ${deadlineMs / 1000} s` : answer.stdout }
    }),
  )
}

function script(sinceMs: number): string {
  const failed = `$(systemctl list-units --failed --plain --no-legend | sed 's/ .*//; s/^/-u /')`
  // With --since, -n would print the oldest lines.
  return `journalctl -q --no-pager --no-hostname --since @${Math.floor(sinceMs / 1000)} -u 'etcd*' ${failed} | tail -n 300`
}

/** Returns undefined if the work fails or takes too long. */
function inTime<T>(work: Promise<T>): Promise<T | undefined> {
  return Promise.race([work.catch(() => undefined), sleep(deadlineMs, undefined, { ref: false })])
}
