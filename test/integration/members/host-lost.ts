import { expect } from 'vitest'

import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import type { Recorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { hideHosts } from '../support/lost-hosts.ts'
import { eventsOf, eventText, expectDone } from '../support/run-events.ts'
import { untilHealthy } from '../support/until-healthy.ts'

type Command = (args: string[]) => Promise<Run>

/** The hosts of a cluster whose nodes keep their names while one host after the other dies. */
export class Hosts {
  readonly #ofNodes: Map<string, NodeName>
  #spare: NodeName

  constructor(hosts: readonly NodeName[], spare: NodeName) {
    this.#ofNodes = new Map(hosts.map((host) => [host, host]))
    this.#spare = spare
  }

  of(node: string): NodeName {
    return this.#ofNodes.get(node) ?? (node as NodeName)
  }

  address(node: string): string {
    return labHost(this.of(node)).address
  }

  /** Returns a node on which none of these killed runs has made this change. */
  untouched(change: string, ...runs: Run[]): string {
    const ends = runs.flatMap((run) => eventsOf(run, 'change-end'))
    const restarted = ends.filter(({ what }) => what.startsWith(change)).map(({ host }) => host)
    return [...this.#ofNodes.keys()].find((node) => !restarted.includes(node)) ?? ''
  }

  /** Lets the host of this node die, and replaces its member as `status` advises. */
  async loseAndReplace(node: string, run: Command): Promise<void> {
    const dead = this.of(node)
    const next = this.#spare
    await hostOutput(dead, "systemctl kill -s KILL 'etcd*.service'; systemctl stop 'etcd*.service'")
    await hideHosts([dead])
    const advised = `member replace ${node} --with ADDRESS`
    await untilHealthy(async () => {
      const { stdout } = await run(['status'])
      return suggestionsOf(stdout).some((args) => args.join(' ').startsWith(advised))
    })
    const replaced = await run(['member replace', node, '--with', labHost(next).address, '--yes'])
    expect(replaced.code, eventText(replaced)).toBe(0)
    const [, , address = ''] = suggestionsOf(replaced.stdout).find((args) => args[1] === 'remove') ?? []
    expect(eventText(await run(['member remove', address]))).toContain('is no longer recorded')
    this.#ofNodes.set(node, next)
    this.#spare = dead
    await labReset([dead])
  }
}

/** A write may fail while a host dies, but none that etcd has acknowledged may be lost. */
export async function expectRepaired(run: Command, recorder: Recorder): Promise<void> {
  expectUnharmed(await recorder.stop(), { failed: Infinity })
  await expectDone(run(['plan', '--detailed-exitcode']))
  const status = await run(['status'])
  const { operation, quorum, members } = JSON.parse(status.stdout) as {
    operation: unknown
    quorum: { healthy: number }
    members: unknown[]
  }
  expect({ operation, healthy: quorum.healthy }, status.stdout).toEqual({ operation: null, healthy: members.length })
}
