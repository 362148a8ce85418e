import { PassThrough } from 'node:stream'

import { expect, test, vi } from 'vitest'

import type { Ending, Process } from '#host/shell/process.ts'
import { nextShell } from '#host/ssh2/next-shell.ts'

function shell(ended: Promise<Ending> = new Promise(() => {})) {
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()]
  const kill = vi.fn<() => void>()
  return { stdin, stdout, stderr, ended, uplink: async () => {}, close: () => {}, kill } satisfies Process
}

test('hands over each started shell once', async () => {
  const started = shell()
  const next = nextShell(async () => started)
  expect(await next.take()).toBeUndefined()
  next.start()
  expect(await next.take()).toBe(started)
  expect(await next.take()).toBeUndefined()
})

test('starts no second shell beside the one that waits, and ends it when no command follows', async () => {
  const started = shell()
  const launch = vi.fn<() => Promise<Process>>(async () => started)
  const next = nextShell(launch)
  next.start()
  next.start()
  next.end()
  await expect.poll(() => started.kill).toHaveBeenCalled()
  expect(launch).toHaveBeenCalledTimes(1)
  expect(await next.take()).toBeUndefined()
})

test('hands over no shell that sshd refused, or ended meanwhile', async () => {
  const refused = nextShell(() => Promise.reject(new Error('no more sessions')))
  refused.start()
  expect(await refused.take()).toBeUndefined()

  const ended = Promise.resolve<Ending>({ kind: 'exit', code: 0 })
  const over = nextShell(async () => shell(ended))
  over.start()
  await ended
  expect(await over.take()).toBeUndefined()
})

test('hands over no shell that has waited so long that sshd may be ending it', async () => {
  const started = shell()
  const next = nextShell(async () => started)
  const now = vi.spyOn(performance, 'now').mockReturnValue(0)
  next.start()
  now.mockReturnValue(60_000)
  expect(await next.take()).toBeUndefined()
  expect(started.kill).toHaveBeenCalled()
  now.mockRestore()
})
