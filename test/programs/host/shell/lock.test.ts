import { existsSync, readdirSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import type { TestContext } from 'vitest'
import { describe, it } from 'vitest'

import type { Fence, Locked, RunResult } from '#host/host.ts'
import { takeLock } from '#host/shell/lock.ts'
import { runBlocks } from '#host/shell/run.ts'
import type { RootShell } from '#host/shell/shell.ts'
import { interpreters, localShell, runOptions } from '../../../unit/host/local-shell.ts'

interface Scene {
  folder: string
  ana: Fence
  ben: Fence
  take: (fence: Fence, blocks?: { text: string; args?: string[] }[]) => Promise<Locked>
  change: (fence: Fence, text: string) => Promise<RunResult>
  holderPid: () => Promise<number>
}

async function scene(shell: RootShell, finished: TestContext['onTestFinished']): Promise<Scene> {
  const folder = await mkdtemp(join(tmpdir(), 'lock-'))
  const ana = { dir: join(folder, 'run', 'prod'), token: 'token-of-ana', holder: "ana@laptop, up, it's 12:04" }
  const held: Locked[] = []
  finished(async () => {
    await Promise.all(held.map((lock) => lock.release()))
  })
  return {
    folder,
    ana,
    ben: { ...ana, token: 'token-of-ben', holder: 'ben@desk, restart' },
    async take(fence, blocks = []) {
      const lock = await takeLock(shell, fence, blocks, runOptions())
      if (lock.kind !== 'locked') throw new Error(`held by ${lock.holder}`)
      held.push(lock)
      return lock
    },
    change: (fence, text) => runBlocks(shell, [{ text, args: [folder] }], runOptions({ fence })),
    holderPid: async () => Number((await readFile(join(ana.dir, 'holder'), 'utf8')).split('\n')[1]),
  }
}

/** Shell code that waits for `letGo`, also if its `sleep` is killed. */
const untilGo = 'until [ -e "$1/go" ] || [ ! -d "$1" ]; do sleep 0.1 || :; done'

/** Gives a script that has survived the time to continue. */
async function letGo(folder: string): Promise<void> {
  await writeFile(join(folder, 'go'), '')
  await sleep(1000)
}

// Concurrent, because each test mostly waits for its own processes.
describe.skipIf(process.platform !== 'linux').concurrent.each(interpreters)('the lock under %s', (interpreter) => {
  const shell = localShell({ interpreter })

  it('runs its blocks, and then scripts that change the host', async ({ onTestFinished, expect }) => {
    const { ana, take, change } = await scene(shell, onTestFinished)
    const lock = await take(ana, [{ text: 'echo "$1"; false', args: ['seen'] }, { text: 'echo never' }])
    expect(lock.result.blocks).toEqual([{ code: 1, stdout: 'seen\n' }])
    expect((await change(ana, 'echo changed')).blocks).toEqual([{ code: 0, stdout: 'changed\n' }])
  })

  it('excludes other controllers until its release, and names the holder', async ({ onTestFinished, expect }) => {
    const { ana, ben, take } = await scene(shell, onTestFinished)
    const lock = await take(ana)
    expect(await takeLock(shell, ben, [], runOptions())).toEqual({ kind: 'held-by-other', holder: ana.holder })
    await lock.release()
    await take(ben)
    // A released lock does not count as lost
    expect(await Promise.race([lock.lost, sleep(100, 'not lost')])).toBe('not lost')
  })

  it('prevents changes by a run that does not hold it', async ({ onTestFinished, expect }) => {
    const { folder, ana, ben, take, change } = await scene(shell, onTestFinished)
    await expect(change(ana, 'touch "$1/changed"')).rejects.toThrow(/lock/)
    await take(ana)
    await expect(change(ben, 'touch "$1/changed"')).rejects.toThrow(/lock/)
    expect(existsSync(join(folder, 'changed'))).toBe(false)
  })

  it('ends running scripts and their child processes at its release', async ({ onTestFinished, expect }) => {
    const { folder, ana, take, change } = await scene(shell, onTestFinished)
    const lock = await take(ana)
    const running = change(ana, `touch "$1/began"; ${untilGo}; touch "$1/changed"`)
    running.catch(() => {})
    await expect.poll(() => existsSync(join(folder, 'began'))).toBe(true)
    await lock.release()
    await expect(running).rejects.toThrow(/did not finish/)
    await letGo(folder)
    expect(existsSync(join(folder, 'changed'))).toBe(false)
  })

  it('ends a script that waits for the disk', async ({ onTestFinished, expect }) => {
    const { folder, ana, take, change } = await scene(shell, onTestFinished)
    const lock = await take(ana)
    await mkdir(join(folder, 'bin'))
    const slowSync = '#!/bin/sh\n: >"$FOLDER/began"\nwhile kill -0 "$SCRIPT"; do sleep 0.05; done\n'
    await writeFile(join(folder, 'bin', 'sync'), slowSync, { mode: 0o755 })
    const running = change(ana, 'export FOLDER="$1" SCRIPT=$$ PATH="$1/bin:$PATH"; save_changes; : >"$1/changed"')
    running.catch(() => {})
    await expect.poll(() => existsSync(join(folder, 'began'))).toBe(true)
    await lock.release()
    await expect(running).rejects.toThrow(/did not finish/)
    expect(existsSync(join(folder, 'changed'))).toBe(false)
  })

  it('is free and reported as lost when its process is killed, and then its scripts refuse to run', async ({
    onTestFinished,
    expect,
  }) => {
    const { folder, ana, ben, take, change, holderPid } = await scene(shell, onTestFinished)
    const lock = await take(ana)
    process.kill(await holderPid(), 'SIGKILL')
    expect((await lock.lost).message).toMatch(/has ended/)
    await expect(change(ana, 'touch "$1/changed"')).rejects.toThrow(/lock/)
    await take(ben)
    expect(existsSync(join(folder, 'changed'))).toBe(false)
  })

  it('ends the scripts of a killed holder before the next one gets the lock', async ({ onTestFinished, expect }) => {
    const { folder, ana, ben, take, change, holderPid } = await scene(shell, onTestFinished)
    await take(ana)
    // A child process whose shell has ended, and a shell that would continue after its child
    const running = change(ana, `( ${untilGo}; touch "$1/late" ) & touch "$1/began"; ${untilGo}; touch "$1/changed"`)
    running.catch(() => {})
    await expect.poll(() => existsSync(join(folder, 'began'))).toBe(true)
    process.kill(await holderPid(), 'SIGKILL')
    await take(ben)
    await expect(running).rejects.toThrow(/did not finish/)
    await letGo(folder)
    expect([existsSync(join(folder, 'late')), existsSync(join(folder, 'changed'))]).toEqual([false, false])
  })

  it('removes the temporary files of a script that it ended during an installation', async ({
    onTestFinished,
    expect,
  }) => {
    const { folder, ana, ben, take, change, holderPid } = await scene(shell, onTestFinished)
    await take(ana)
    const running = change(
      ana,
      `ed_index=7; ed_temps="$1/.half.etcd-deploy.$$.7_1$ed_nl$1/.files.etcd-deploy.$$.7$ed_nl$1/whole$ed_nl"
         ed_note_temps; mkdir "$1/.files.etcd-deploy.$$.7"; touch "$1/.half.etcd-deploy.$$.7_1" "$1/whole"; touch "$1/began"; sleep 99`,
    )
    running.catch(() => {})
    await expect.poll(() => existsSync(join(folder, 'began'))).toBe(true)
    process.kill(await holderPid(), 'SIGKILL')
    await take(ben)
    const left = readdirSync(folder, { recursive: true }).map(String)
    expect(left.filter((name) => /etcd-deploy|temps/.test(name))).toEqual([])
    expect(left).toContain('whole')
  })

  it('stops all processes before it kills the first one', async ({ onTestFinished, expect }) => {
    const { folder, ana, take, change } = await scene(shell, onTestFinished)
    const lock = await take(ana)
    // A reader that continues when the writer is killed, and many processes that are killed in between
    const text = [
      'mkfifo "$1/fifo"; sleep 99 >"$1/fifo" & exec 4<"$1/fifo"',
      'for n in 1 2 3 4 5 6 7 8 9 10; do for m in 1 2 3 4 5 6 7 8 9 10; do sleep 99 & done; done',
      '{ read -r x <&4 || :; : >"$1/changed"; } & touch "$1/began"; wait',
    ].join('\n')
    const running = change(ana, text)
    running.catch(() => {})
    await expect.poll(() => existsSync(join(folder, 'began'))).toBe(true)
    await sleep(100)
    await lock.release()
    await expect(running).rejects.toThrow(/did not finish/)
    expect(await readdir(folder)).toEqual(['began', 'fifo', 'run'])
  })

  it('does not end unrelated processes', async ({ onTestFinished, expect }) => {
    const { folder, ana, ben, take, holderPid } = await scene(shell, onTestFinished)
    await take(ana)
    const bystander = runBlocks(shell, [{ text: 'touch "$1/began"; sleep 1; echo done', args: [folder] }], runOptions())
    await expect.poll(() => existsSync(join(folder, 'began'))).toBe(true)
    process.kill(await holderPid(), 'SIGKILL')
    await take(ben)
    expect((await bystander).blocks).toEqual([{ code: 0, stdout: 'done\n' }])
  })

  it('is not held by a background process of a block', async ({ onTestFinished }) => {
    const { ana, ben, take } = await scene(shell, onTestFinished)
    const lock = await take(ana, [{ text: 'sleep 3 & :' }])
    await lock.release()
    await take(ben)
  })

  it('refuses files', async ({ onTestFinished, expect }) => {
    const { folder, ana } = await scene(shell, onTestFinished)
    await writeFile(join(folder, 'x'), '')
    await expect(takeLock(shell, ana, [{ text: ':', files: [] }], runOptions())).rejects.toThrow(/files/)
  })
})
