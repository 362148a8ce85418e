import { execFileSync, spawnSync } from 'node:child_process'

import { afterEach, describe, expect, test, vi } from 'vitest'

import { cronLine, maintainTimerText, type MaintainJob } from '#features/maintain/timer/job.ts'

describe('the texts of a schedule', () => {
  const inventory = `/srv/it's "100%" $HOME\\/prod.ts`
  const job: MaintainJob = {
    cluster: 'prod',
    inventory,
    directory: '/',
    words: ['printf', '[%s]', inventory],
    environment: { HOME: '/home/a b' },
  }

  test('neither cron nor its shell expand anything', () => {
    const [, command = ''] = cronLine(job, 86_400).split(' * * *  ')
    expect(command).not.toMatch(/(?<!\\)%/)
    expect(execFileSync('sh', ['-c', command.replaceAll('\\%', '%')]).toString()).toBe(`[${inventory}][--every][1d]`)
  })

  // In Helsinki, the hour from 03:00 is missing in spring, and repeated in autumn.
  describe.skipIf(spawnSync('systemd-analyze', ['calendar', '--iterations=2', 'daily']).status !== 0)('systemd', () => {
    afterEach(() => vi.unstubAllEnvs())

    test.each([
      [900, '2027-10-30 23:00'],
      [3600, '2027-10-30 23:00'],
      [21_600, '2027-10-30 12:00'],
      [86_400, '2027-03-26 12:00'],
    ])('keeps an interval of %s s when the clocks change after %s', (everyS, start) => {
      vi.stubEnv('TZ', 'Europe/Helsinki')
      const calendar = /^OnCalendar=(.*)$/m.exec(maintainTimerText(job, everyS))?.[1] ?? ''
      const args = ['calendar', '--iterations=12', `--base-time=${start} UTC`, calendar]
      const output = execFileSync('systemd-analyze', args, { encoding: 'utf8' })
      const times = [...output.matchAll(/in UTC\): \w+ (.*)/g)].map(([, time = '']) => Date.parse(time) / 1000)
      expect(new Set(times.slice(1).map((time, index) => time - (times[index] ?? 0)))).toEqual(new Set([everyS]))
      if (everyS === 86_400) expect(output).toMatch(/Next elapse: \w+ \S+ 0[23]:/)
    })
  })
})
