import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, utimesSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { commandLines } from '../../../docs/command-lines.ts'
import { copyPackages } from '../../../integration/support/copy-programs.ts'
import { temporaryFolder } from '../../../unit/steps/local-script.ts'

// The manual's commands that delete copies, with the real programs and copies of many ages. They need no host.
const packages = await copyPackages()

function commandInManual(part: string): string {
  const command = commandLines('docs/copies.md').find(({ text }) => text.includes(part))?.text
  return command ?? expect.fail(`docs/copies.md has no command with ${part}`)
}

/** The files that one run of a host copies, in their order. All but the database come from a temporary directory. */
function copiesOf(daysAgo: number): { path: string; time: Date }[] {
  const name = `test-${daysAgo}-days-ago-node1`
  const paths = [`${name}.db`, `.copy.a${daysAgo}/${name}.info`, `.copy.b${daysAgo}/${name}.state.age`]
  return paths.map((path, index) => ({ path, time: new Date(Date.now() - daysAgo * 86_400_000 + index * 1000) }))
}

const recent = [50, 1].flatMap(copiesOf)
const all = [...copiesOf(70), ...recent]
const recentNames = recent.map(({ path }) => basename(path)).toSorted()

test(
  'restic forget keeps every file of the recent backups, in a repository with both kinds of snapshots',
  { timeout: 180_000 },
  async ({ skip }) => {
    if ('reason' in packages) return skip(packages.reason)
    const folder = await temporaryFolder(onTestFinished)
    const env = {
      PATH: `${packages.folder}/usr/bin:/usr/bin:/bin`,
      HOME: folder,
      TZ: 'UTC',
      RESTIC_REPOSITORY: join(folder, 'repository'),
      RESTIC_PASSWORD: 'of this test',
    }
    const sh = (command: string): string => execFileSync('sh', ['-c', command], { cwd: folder, env, encoding: 'utf8' })
    const backUp = (path: string, time: Date, options = ''): string =>
      sh(`restic backup ${options} --time '${time.toISOString().slice(0, 19).replace('T', ' ')}' "$PWD/${path}"`)
    const left = (): string[] =>
      (JSON.parse(sh('restic snapshots --json')) as { paths: string[] }[])
        .flatMap(({ paths }) => paths.map((path) => basename(path)))
        .toSorted()
    sh('restic init; mkdir .copy.journal')
    for (const { path, time } of all) {
      sh(`mkdir -p $(dirname ${path}); echo ${path} >${path}`)
      backUp(path, time)
      if (path.endsWith('.db')) backUp('.copy.journal', time, '--tag etcd')
    }
    const directories = ['.copy.journal', '.copy.journal']
    sh(commandInManual('restic forget --tag'))
    expect(left()).toEqual([...directories, ...all.map(({ path }) => basename(path)).toSorted()])
    sh(commandInManual('restic forget --group-by'))
    expect(left()).toEqual([...directories, ...recentNames])
    const database = join(folder, recent[0]!.path)
    expect(sh(`restic dump --path ${database} latest ${database}`)).toBe(`${recent[0]!.path}\n`)
  },
)

test('find deletes only the old copies, and never the directory that receives them', async () => {
  const home = await temporaryFolder(onTestFinished)
  const target = join(home, 'etcd')
  const command = commandInManual('-delete').replace(/^ssh \S+ /, '')
  mkdirSync(target)
  const expire = (): unknown => {
    utimesSync(target, all[0]!.time, all[0]!.time)
    return execFileSync('sh', ['-c', command], { cwd: home })
  }
  expire()
  expect(existsSync(target)).toBe(true)
  for (const { path, time } of all) {
    writeFileSync(join(target, basename(path)), '')
    utimesSync(join(target, basename(path)), time, time)
  }
  expire()
  expect(readdirSync(target).toSorted()).toEqual(recentNames)
})
