import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { copyPackages } from '../../../integration/support/copy-programs.ts'
import { temporaryFolder } from '../../../unit/steps/local-script.ts'

// The manual's commands that delete copies, with the real programs. They run at the target, so they need no host.
const manual = readFileSync(new URL('../../../../docs/backups.md', import.meta.url), 'utf8')
const packages = await copyPackages()

function commandInManual(start: string): string {
  const [, command] = new RegExp(`\`(${start} [^\`]+)\``).exec(manual) ?? []
  return command ?? expect.fail(`docs/backups.md has no command ${start}`)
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
  'restic forget keeps every file of the recent backups, and removes the old ones',
  { timeout: 120_000 },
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
    sh('restic init')
    for (const { path, time } of all) {
      const moment = time.toISOString().slice(0, 19).replace('T', ' ')
      sh(`mkdir -p $(dirname ${path}); echo ${path} >${path}; restic backup --time '${moment}' "$PWD/${path}"`)
    }
    sh(commandInManual('restic forget'))
    const left = (JSON.parse(sh('restic snapshots --json')) as { paths: string[] }[]).flatMap(({ paths }) => paths)
    expect(left.map((path) => basename(path)).toSorted()).toEqual(recentNames)
    const database = join(folder, recent[0]!.path)
    expect(sh(`restic dump --path ${database} latest ${database}`)).toBe(`${recent[0]!.path}\n`)
  },
)

test('find deletes only the old copies, and never the directory that receives them', async () => {
  const target = join(await temporaryFolder(onTestFinished), 'etcd')
  const command = commandInManual('find').replace('/home/copies/etcd', target)
  expect(command).toContain(target)
  mkdirSync(target)
  const expire = (): unknown => {
    utimesSync(target, all[0]!.time, all[0]!.time)
    return execFileSync('sh', ['-c', command])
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
