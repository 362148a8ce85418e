import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { faults } from './integration/support/faults.ts'

/** Writes the messages that tests kept with MESSAGES=DIRECTORY to messages.md. Messages of other faults stay unchanged. */
const page = join(import.meta.dirname, 'messages.md')
const [folder] = process.argv.slice(2)
if (folder === undefined) throw new Error('usage: npm run messages -- DIRECTORY, after tests with MESSAGES=DIRECTORY')

interface Entry {
  fault: string
  command: string
  code: number | null
  words: string
}

const before = existsSync(page) ? readFileSync(page, 'utf8') : ''
const entries = new Map(
  before
    .split(/^(?=###? )/m)
    .filter((part) => part.startsWith('### '))
    .map((part) => [part.slice(4, part.indexOf('\n')), part.trimEnd()]),
)
for (const name of readdirSync(folder)) {
  const entry = JSON.parse(readFileSync(join(folder, name), 'utf8')) as Entry
  entries.set(entry.fault, entryOf(entry))
}

const sections = Object.entries(faults).map(([symptom, names]) =>
  [`## ${symptom}`, ...names.flatMap((name) => entries.get(name) ?? [])].join('\n\n'),
)
writeFileSync(page, `${[introduction(), ...sections].join('\n\n')}\n`)
const missing = Object.values(faults)
  .flat()
  .filter((name) => !entries.has(name))
if (missing.length > 0) console.error(`missing on the page:\n${missing.map((name) => `  ${name}\n`).join('')}`)
process.exitCode = missing.length > 0 ? 1 : 0

function entryOf({ fault, command, code, words }: Entry): string {
  const ended = `\`etcd-deploy ${command}\`, exit code ${code}:`
  return `### ${fault}\n\n${ended}\n\n\`\`\`text\n${words}\n\`\`\``
}

function introduction(): string {
  return `# Messages

The messages of etcd-deploy for many faults. This page is generated: tests cause each fault on real hosts and record the output of the
command without a terminal, with example values for addresses, times, paths and fingerprints. For the causes of the messages, see
[troubleshooting](../docs/troubleshooting.md).

After the repair, **run the same command again** to resume. The tests also check this, and that no incomplete file is left and no data
is lost. Exit codes: 0 done, 1 failed, 2 wrong usage or inventory, 3 refused to protect data or quorum,
4 differences, 130 interrupted.`
}
