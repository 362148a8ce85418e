import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

import { beforeAll, describe, expect, it, type TestContext } from 'vitest'

import type { Fence, Host } from '#host/host.ts'
import { hostOutput, labReset, onHost } from '../../lab/lab.ts'
import { logIn, runOptions, target } from './lab-hosts.ts'

beforeAll(async () => {
  await labReset(['node1', 'node2'])
})

let folders = 0
function fenceOf(token: string, dir = `/run/etcd-deploy-test-${process.pid}-${++folders}`): Fence {
  return { dir, token, holder: `${token}@test, up` }
}

/** Starts a controller that has the lock and runs a change. */
async function otherController(
  { onTestFinished }: TestContext,
  user: string,
  fence: Fence,
  changeAfterSeconds: number,
): Promise<ChildProcess> {
  const script = fileURLToPath(new URL('controller.ts', import.meta.url))
  const child = spawn(process.execPath, [script, 'node1', user, fence.dir, String(changeAfterSeconds)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  onTestFinished(() => void child.kill('SIGKILL'))
  await once(child.stdout, 'data')
  return child
}

async function take({ onTestFinished }: TestContext, host: Host, fence: Fence) {
  const lock = await host.lock(fence, [{ text: 'hostname' }], runOptions())
  if (lock.kind === 'locked') onTestFinished(() => lock.release())
  return lock
}

async function changed(fence: Fence): Promise<boolean> {
  return (await onHost('node1', `test -e ${fence.dir}/changed`)).code === 0
}

// This test waits for a minute, so the others run meanwhile.
describe('a silent controller', { concurrent: true }, () => {
  it('the lock of an unresponsive controller is free after at most 60 s, and its script is ended', async (context) => {
    const host = await logIn(target('node1'), context.onTestFinished)
    const fence = fenceOf('next')
    const controller = await otherController(context, 'root', fence, 70)
    controller.kill('SIGSTOP')
    const silentSinceMs = performance.now()
    expect(await take(context, host, fence)).toMatchObject({
      kind: 'held-by-other',
      holder: `controller ${controller.pid}`,
    })
    await context.expect
      .poll(async () => (await take(context, host, fence)).kind, { timeout: 70_000, interval: 500 })
      .toBe('locked')
    expect(performance.now() - silentSinceMs).toBeLessThan(60_000)
    expect((await onHost('node1', 'pgrep -f "^sleep 70"')).stdout).toBe('')
    // When the controller continues, it notices that it has lost the lock and changes nothing.
    controller.kill('SIGCONT')
    const [code] = (await once(controller, 'exit')) as [number]
    expect(code).not.toBe(0)
    expect(await changed(fence)).toBe(false)
  })
})

describe('a controller that works or ends', { concurrent: true }, () => {
  describe.each(['root', 'deploy', 'ops'] as const)(
    'the lock of a controller that logs in as %s',
    { concurrent: false },
    (user) => {
      it('keeps a second controller out until it is released', async (context) => {
        const [first, second] = await Promise.all([
          logIn(target('node1', user), context.onTestFinished),
          logIn(target('node1'), context.onTestFinished),
        ])
        const ana = fenceOf('ana')
        const ben = fenceOf('ben', ana.dir)
        const lock = await take(context, first, ana)
        expect(lock).toMatchObject({ kind: 'locked', result: { blocks: [{ code: 0, stdout: 'node1\n' }] } })
        expect(await take(context, second, ben)).toEqual({ kind: 'held-by-other', holder: 'ana@test, up' })
        expect((await first.run([{ text: 'echo mine' }], runOptions({ fence: ana }))).blocks[0]?.stdout).toBe('mine\n')
        await expect(second.run([{ text: ':' }], runOptions({ fence: ben }))).rejects.toThrow(/lock/)
        if (lock.kind === 'locked') await lock.release()
        expect((await take(context, second, ben)).kind).toBe('locked')
        await expect(first.run([{ text: ':' }], runOptions({ fence: ana }))).rejects.toThrow(/lock/)
      })

      it('is free at once after the controller was killed, and its running script changes nothing more', async (context) => {
        const host = await logIn(target('node1', user), context.onTestFinished)
        const fence = fenceOf('next')
        const controller = await otherController(context, user, fence, 3)
        controller.kill('SIGKILL')
        // The host waits only 2 s for a lock that another controller holds.
        expect((await take(context, host, fence)).kind).toBe('locked')
        await sleep(3500)
        expect(await changed(fence)).toBe(false)
        expect((await onHost('node1', `fuser ${fence.dir}/scripts.lock`)).stdout.trim()).toBe('')
      })
    },
  )

  it(
    'if the process that holds the lock was killed too, its running script is ended before the next controller gets the lock',
    { concurrent: false },
    async (context) => {
      const host = await logIn(target('node1', 'deploy'), context.onTestFinished)
      const fence = fenceOf('next')
      await otherController(context, 'ops', fence, 3)
      await hostOutput('node1', `kill -9 "$(sed -n 2p ${fence.dir}/holder)"`)
      expect((await take(context, host, fence)).kind).toBe('locked')
      await sleep(3500)
      expect(await changed(fence)).toBe(false)
    },
  )

  it('a lost connection is reported as a lost lock', { concurrent: false }, async (context) => {
    const host = await logIn(target('node2'), context.onTestFinished)
    const lock = await host.lock(fenceOf('ana'), [], runOptions())
    await onHost('node2', 'pkill -KILL -f "^sshd(-session)?: root@notty"')
    expect(lock.kind === 'locked' && (await lock.lost).message).toMatch(/connection .* was lost/)
    await expect(host.run([{ text: ':' }], runOptions())).rejects.toThrow(/connection .* was lost/)
  })
})
