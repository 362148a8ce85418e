import { readFile, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'

import { mustRun } from '../test/lab/process.ts'
import { largeText } from './large/report.ts'
import { mergeRows, type LargeRow } from './large/rows.ts'
import { reportText, type Report } from './report.ts'
import { speedPage } from './speed-page.ts'
import { verdicts } from './targets.ts'

const root = resolve(import.meta.dirname, '..')

/** Adds these results to the earlier ones, and writes docs/speed.md, bench/README.md and the JSON files. All must be committed. */
export async function publish(measured: { report?: Report; large?: readonly LargeRow[] }): Promise<void> {
  const [small, rows] = [join(root, 'bench/result.json'), join(root, 'bench/large/result.json')]
  const report = measured.report ?? (JSON.parse(await readFile(small, 'utf8')) as Report)
  const large = mergeRows(JSON.parse(await readFile(rows, 'utf8')) as LargeRow[], measured.large ?? [])
  const files = {
    [join(root, 'docs/speed.md')]: speedPage(report, large),
    [join(root, 'bench/README.md')]: await detailsPage(report, large),
    [small]: `${JSON.stringify(report, undefined, 2)}\n`,
    [rows]: `${JSON.stringify(large, undefined, 2)}\n`,
  }
  for (const [file, text] of Object.entries(files)) await writeFile(file, text)
  await mustRun('oxfmt', Object.keys(files))
}

async function detailsPage(report: Report, large: readonly LargeRow[]): Promise<string> {
  const [before, after] = (await readFile(join(root, 'bench/large/page.txt'), 'utf8')).split('TABLES\n')
  const small = [reportText(report), ...reasonsOf(report)].join('\n\n').replaceAll(/^## /gm, '### ')
  return `# The benchmark in detail

\`npm run bench\` writes this page. [Speed](../docs/speed.md) has the summary, and the method for small clusters.

${before}${largeText(large)}
${after}
## Small clusters

${small}
`
}

function reasonsOf(report: Report): string[] {
  const missed = verdicts(report).filter(({ isWithin }) => !isWithin)
  const whys = new Set(missed.map(({ why }) => `- ${why}`))
  return whys.size === 0 ? [] : ['## Why a target was missed', [...whys].join('\n')]
}
