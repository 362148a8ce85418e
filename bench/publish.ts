import { readFile, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'

import { mustRun } from '../test/lab/process.ts'
import type { ClientReport } from './clients/report.ts'
import { mergeLives, type Life } from './commands/samples.ts'
import { mergeRows, type LargeRow } from './large/rows.ts'
import type { Report } from './report.ts'
import { speedPage } from './speed-page.ts'

const root = resolve(import.meta.dirname, '..')

/** Adds these results to the earlier ones, and writes docs/speed.md and the JSON files. All must be committed. */
export async function publish(measured: {
  report?: Report
  large?: readonly LargeRow[]
  clients?: ClientReport
  lives?: readonly Life[]
}): Promise<void> {
  const small = join(root, 'bench/result.json')
  const rows = join(root, 'bench/large/result.json')
  const report = measured.report ?? (JSON.parse(await readFile(small, 'utf8')) as Report)
  const large = mergeRows(JSON.parse(await readFile(rows, 'utf8')) as LargeRow[], measured.large ?? [])
  const ofClients = join(root, 'bench/clients/result.json')
  const clients = measured.clients ?? (JSON.parse(await readFile(ofClients, 'utf8')) as ClientReport)
  const ofCommands = join(root, 'bench/commands/result.json')
  const lives = mergeLives(JSON.parse(await readFile(ofCommands, 'utf8')) as Life[], measured.lives ?? [])
  const files = {
    [join(root, 'docs/speed.md')]: speedPage(report, large, clients, lives),
    [ofCommands]: `${JSON.stringify(lives, (_, value: unknown) => (typeof value === 'number' ? Number(value.toFixed(2)) : value))}\n`,
    [ofClients]: `${JSON.stringify(clients, undefined, 2)}\n`,
    [small]: `${JSON.stringify(report, undefined, 2)}\n`,
    [rows]: `${JSON.stringify(large, undefined, 2)}\n`,
  }
  for (const [file, text] of Object.entries(files)) await writeFile(file, text)
  await mustRun('oxfmt', Object.keys(files))
}
