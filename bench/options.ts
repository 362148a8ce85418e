import { parseArgs } from 'node:util'

import { LabError } from '../test/lab/process.ts'
import { largeWorks, linkNames, mainWorks, variants, type LinkName } from './large/rows.ts'

/** The table of small clusters. The first six are work on one cluster, and the others need other hosts or links. */
export const smallRows = ['fresh', 'noop', 'status', 'rotate', 'restart', 'replace', 'sudo', 'gigabit', 'five'] as const

/** Everything that can be measured. */
export const parts = [...smallRows, 'thin', 'steps', 'many', 'version', 'clients', ...largeWorks] as const
export type Part = (typeof parts)[number]

/** `released` is the last release of etcd-deploy. */
export const peers = ['shell', 'shell packed', 'ansible', 'mitogen', 'pyinfra', 'released'] as const
export type Peer = (typeof peers)[number]

export interface Options {
  rounds: number
  only: Part[]
  rttMs: number[]
  peers: Peer[]
  megabytes: number[]
  links: LinkName[]
  publishes: boolean
}

export const usage = `npm run bench -- [--rounds 5] [--only ${parts.join()}] [--rtt 0,100] [--peers ${peers.join()}]
  [--mb 25,100,1000] [--links ${linkNames.join()}] [--publish]
Without options all but thin, mitogen and released run, and the results are also written to docs/speed.md and bench/.
--mb and --links are for ${mainWorks.join()}, and --mb also for killed. These and ${variants.join()} get at most three rounds.
The peer released is the last release of etcd-deploy, and also does that work.
With --publish, the rows of these and of clients replace their earlier results there. So do ${smallRows.join()}, but only together.`

export function benchOptions(args: string[]): Options {
  const { values } = parseArgs({
    args,
    options: {
      rounds: { type: 'string', default: '5' },
      only: { type: 'string', default: parts.filter((part) => part !== 'thin').join() },
      rtt: { type: 'string', default: '0,100' },
      peers: { type: 'string', default: peers.filter((peer) => peer !== 'mitogen' && peer !== 'released').join() },
      mb: { type: 'string', default: '25,100,1000' },
      links: { type: 'string', default: linkNames.join() },
      publish: { type: 'boolean', default: args.length === 0 },
    },
  })
  return {
    rounds: wholeNumber('rounds', values.rounds, 1),
    only: among('only', values.only, parts),
    rttMs: values.rtt.split(',').map((each) => wholeNumber('rtt', each, 0)),
    peers: among('peers', values.peers, peers),
    megabytes: values.mb.split(',').map((each) => wholeNumber('mb', each, 2)),
    links: among('links', values.links, linkNames),
    publishes: values.publish,
  }
}

export function wholeNumber(option: string, text: string, least: number): number {
  const value = Number(text)
  if (/^\d+$/.test(text) && value >= least) return value
  throw new LabError(`--${option} ${text}: must be a whole number of at least ${least}`)
}

export function among<T extends string>(option: string, text: string, known: readonly T[]): T[] {
  const wanted = text.split(',')
  const unknown = wanted.find((each) => !known.includes(each as T))
  if (unknown !== undefined) throw new LabError(`--${option} ${unknown}: must be one or more of ${known.join()}`)
  return known.filter((each) => wanted.includes(each))
}
