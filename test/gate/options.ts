import { parseArgs } from 'node:util'

import { LabError } from '../lab/process.ts'
import { parseShard, type Shard } from '../results/shards.ts'
import { partsOf, type Part } from './parts.ts'
import { allFiles } from './tiers.ts'

export const usage = `npm run test:full -- [WORD]… [--only PARTS] [--rest] [--resume] [--once] [--minutes N] [--shard I/N]
npm run test:release takes the same. Both save each result in test/results/latest.jsonl.
  WORD       only the lab files with one of these words in the path
  --only     only these parts: static,unit,programs,lab
  --rest     leave out what npm test runs
  --resume   leave out the passes that count for a release
  --once     do not repeat a lab file that fails
  --minutes  end the lab files after this time; failures run first, but with CI=true the commit's hash decides the order
  --shard    only this share of the simulation and the lab files; fails if one of its files is skipped or not run`

export interface Options extends Record<'full' | 'release' | 'rest' | 'resume' | 'once' | 'help', boolean> {
  words: string[]
  parts: Part[]
  untilMs: number | undefined
  shard: Shard | undefined
}

export function parseOptions(args: string[]): Options {
  const [flag, text] = [{ type: 'boolean', default: false }, { type: 'string' }] as const
  const flags = { full: flag, release: flag, rest: flag, resume: flag, once: flag, help: flag }
  const { values, positionals: words } = parseArgs({
    args,
    options: { ...flags, only: text, minutes: text, shard: text },
    allowPositionals: true,
  })
  const { minutes, shard } = values
  if (minutes !== undefined && !(Number(minutes) > 0)) throw new LabError(`--minutes ${minutes}: must be above 0`)
  const mistyped = words.find((word) => !allFiles().some((file) => file.includes(word)))
  if (mistyped !== undefined) throw new LabError(`no lab file has ${mistyped} in its path`)
  return {
    ...values,
    words,
    parts: partsOf(values),
    untilMs: minutes === undefined ? undefined : Date.now() + Number(minutes) * 60_000,
    shard: shard === undefined ? undefined : parseShard(shard),
  }
}
