import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'

import { writeFiles } from '#base/durable-files.ts'
import { quote } from '#base/quote.ts'
import { readOwnCronLines, removeCronLines } from '#features/maintain/timer/crontab.ts'
import { cronLine, type MaintainJob } from '#features/maintain/timer/job.ts'
import { launchdScheduler } from '#features/maintain/timer/launchd.ts'
import { runProgram } from '#features/maintain/timer/programs.ts'
import type { Scheduler } from '#features/maintain/timer/scheduler.ts'

let home: string

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), `it's <100%> & $x-`))
  const programs = {
    launchctl: `exec ${quote(process.execPath)} ${quote(join(import.meta.dirname, 'launchctl.ts'))} "$@"`,
    crontab: 'if [ "$1" = -l ]; then cat "$HOME/table"; else cat >"$HOME/table"; fi',
    sleep: '',
  }
  for (const [name, text] of Object.entries(programs))
    writeFileSync(join(home, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  mkdirSync(join(home, 'loaded'))
  vi.stubEnv('HOME', home)
  vi.stubEnv('PATH', `${home}:/usr/bin:/bin`)
})
afterEach(() => vi.unstubAllEnvs())

function jobOf(script: string, file = 'prod.ts'): MaintainJob {
  const inventory = join(home, file)
  const words = ['/bin/sh', '-c', script, 'maintain', inventory]
  return { cluster: 'prod', inventory, directory: home, words, environment: { HOME: home, PATH: `${home}:/bin` } }
}

describe('a LaunchAgent', () => {
  async function install(job: MaintainJob, everyS = 86_400): Promise<Scheduler> {
    const scheduler = launchdScheduler('prod')
    writeFiles(scheduler.files(job, everyS))
    await scheduler.start()
    return scheduler
  }
  const log = (): string => readFileSync(join(home, 'Library/Logs/prod.log'), 'utf8')

  test('needs a user who is logged in', async () => {
    const obstacle = () => launchdScheduler('prod').obstacle({ mayChange: true })
    expect(await obstacle()).toBeUndefined()
    rmSync(join(home, 'loaded'), { recursive: true })
    expect(await obstacle()).toContain('is not logged in')
  })

  test('is tried with the variables of its file, without an SSH agent, and leaves no job behind', async () => {
    const scheduler = launchdScheduler('prod')
    const content = `# comment\nwrong name=secret\nsecret\nA=$(id) = 'x\nB="in quotes"`
    writeFiles([{ path: scheduler.secretsFile, content }])
    const job = jobOf('printf "%s|" "$PWD" "$@" "$A" "$B" "$SSH_AUTH_SOCK"; echo failed >&2; exit 1')
    expect(await scheduler.runOnce(job, ['--dry-run'])).toEqual({
      stdout: `${home}|${job.inventory}|--dry-run|$(id) = 'x|in quotes||`,
      stderr: 'failed\n',
    })
    expect(readdirSync(join(home, 'loaded'))).toEqual([])
  })

  test('is replaced, recognised and removed', async () => {
    await install(jobOf('echo old'))
    const scheduler = await install(jobOf('echo new "$2" "$3"'))
    expect(log()).toBe('old\nnew --every 1d\n')
    const text = readFileSync(scheduler.service, 'utf8')
    expect(['prod.ts', 'prod'].map((file) => scheduler.isFor(jobOf('', file), text))).toEqual([true, false])
    await scheduler.remove()
    expect([existsSync(scheduler.timer), readdirSync(join(home, 'loaded'))]).toEqual([false, []])
  })

  test.each([
    [1, 86_400, 6],
    [4, 86_400, 1],
    [1, 60, 1],
  ])('that exits with %s at an interval of %s s runs %s times', async (code, everyS, runs) => {
    await install(jobOf(`echo run; exit ${code}`), everyS)
    expect(log()).toBe('run\n'.repeat(runs))
  })

  test.each([
    [86_400, /^Hour 3 Minute \d+$/],
    [21_600, /^Hour 0 (Minute \d+) Hour 6 \1 Hour 12 \1 Hour 18 \1$/],
    [1800, /^Minute 0 Minute 30$/],
  ])('has times of the calendar for an interval of %s s', (everyS, times) => {
    const [, calendar = ''] =
      launchdScheduler('prod').files(jobOf(''), everyS)[0]?.content.split('CalendarInterval') ?? []
    expect(calendar.replaceAll(/(<[^>]*>|\n)+/g, ' ').trim()).toMatch(times)
  })
})

describe('the crontab', () => {
  const table = (): string => join(home, 'table')

  test('loses only the printed lines for this inventory, whatever their paths and times', async () => {
    const own = [cronLine(jobOf('old'), 86_400), cronLine(jobOf('older'), 300)]
    const others = ['MAILTO=me', `# ${own[0]}`, `${own[0]} && ping`, cronLine(jobOf('', 'test.ts'), 300), '']
    writeFileSync(table(), [...own, ...others].join('\n'))
    expect(await readOwnCronLines(jobOf('new'))).toEqual(own)
    expect(await removeCronLines(jobOf('new'))).toEqual(own.map((line) => `removed from your crontab: ${line}`))
    expect(readFileSync(table(), 'utf8')).toBe(others.join('\n'))
  })

  test('is not written if it is missing or has another encoding', async () => {
    expect([await removeCronLines(jobOf('')), existsSync(table())]).toEqual([[], false])
    const bytes = Buffer.concat([Buffer.from('# é\n', 'latin1'), Buffer.from(`${cronLine(jobOf(''), 300)}\n`)])
    writeFileSync(table(), bytes)
    expect(await removeCronLines(jobOf(''))).toEqual([expect.stringContaining('remove this line yourself')])
    expect(readFileSync(table())).toEqual(bytes)
  })
})

test('a missing program, such as crontab, leaves no timer that delays the exit', async () => {
  const timers = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length
  const before = timers()
  const runs = await Promise.all(Array.from({ length: 20 }, () => runProgram([join(home, 'missing')])))
  expect(runs[0]?.code).toBeNull()
  // Vitest has a few timers of its own.
  expect(timers() - before).toBeLessThan(20 / 2)
})
