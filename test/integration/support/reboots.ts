import { setTimeout as sleep } from 'node:timers/promises'

import { docker } from '../../lab/docker.ts'
import { labHost, startHost, type NodeName } from '../../lab/lab.ts'

/** A container ends when its system reboots. This starts it again, as a firmware would, until the returned function is called. */
export function allowReboots(hosts: readonly NodeName[]): () => Promise<void> {
  const ended = new AbortController()
  const watching = (async () => {
    const containers = hosts.map((host) => labHost(host).container)
    // A test that fails may never end this.
    const untilMs = Date.now() + 900_000
    while (!ended.signal.aborted && Date.now() < untilMs) {
      await sleep(1000)
      const { stdout } = await docker(['inspect', '--format', '{{.State.Status}} {{.State.ExitCode}}', ...containers])
      const states = stdout.split('\n')
      // A host that a test has killed stays off. One that a test removes meanwhile cannot be started.
      for (const [index, host] of hosts.entries())
        if (/^exited (?!137)/.test(states[index] ?? '')) await startHost(host).catch(() => {})
    }
  })()
  return () => {
    ended.abort()
    return watching
  }
}
