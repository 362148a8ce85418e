import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

import { describe, expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { mergeHistories } from '#features/history/merge.ts'
import { historyRecorder } from '#features/history/recorder.ts'
import { appendEntry } from '#features/history/without-lock.ts'
import type { Connection, Host, Locked, Script } from '#host/host.ts'
import { takeLock } from '#host/shell/lock.ts'
import { runBlocks } from '#host/shell/run.ts'
import type { Cluster } from '#inventory/model.ts'
import { interpreters, localShell, runOptions } from '../../../unit/host/local-shell.ts'
import { minimal, resolved } from '../../../unit/inventory/samples.ts'

describe.skipIf(process.platform !== 'linux').each(interpreters)('the recorder under %s', (interpreter) => {
  const shell = localShell({ interpreter })
  const readHistory = shellFile(import.meta.url, '../../../../src/features/history/read-history.sh')

  function scene() {
    const folder = mkdtempSync(join(tmpdir(), 'history-'))
    const [path, dir] = [join(folder, 'log', 'etcd.history'), join(folder, 'lock')]
    const later: Script[] = []
    const run: Host['run'] = (blocks, options) => {
      later.push(...blocks)
      return runBlocks(shell, [{ text: blocks[0]?.text ?? '', args: (blocks[0]?.args ?? []).with(0, path) }], options)
    }
    const connections = new Map([[shell.host, { kind: 'connected', host: { run } } as Connection]])
    const cluster = { service: { name: 'etcd' }, file: join(folder, 'inventory.ts') } as Cluster
    const token = '0123456789abcdef'
    const recorder = historyRecorder({ cluster, connections, command: 'up', id: token }, ['up'])
    const fence = { dir, token, holder: 'ana', log: { ...recorder, path } }
    const held: Locked[] = []
    onTestFinished(async () => {
      await Promise.all(held.map((lock) => lock.release()))
      rmSync(folder, { recursive: true })
    })
    async function entries() {
      const { blocks } = await runBlocks(shell, [{ text: readHistory, args: [dir, path] }], runOptions())
      expect(blocks[0]?.code).toBe(0)
      return mergeHistories([blocks[0]?.stdout ?? ''], 'prod')
    }
    return {
      path,
      recorder,
      later,
      async take(options = runOptions()) {
        const lock = (await takeLock(shell, fence, [], options)) as Locked
        held.push(lock)
        return lock
      },
      change: () => runBlocks(shell, [{ text: ':' }], runOptions({ fence })),
      entries,
      results: async () => (await entries()).map(({ result }) => result),
    }
  }

  test.each([
    ['--allow-downtime', true],
    ['--yes', undefined],
  ])('records the end, and whether the question of %s has allowed downtime', async (flag, allowsDowntime) => {
    const { recorder, take, change, entries } = scene()
    const lock = await take()
    recorder.onConsent(flag)
    await change()
    await lock.release()
    const [entry] = await entries()
    expect(entry?.allowsDowntime).toBe(allowsDowntime)
    expect(Date.parse(entry?.ended ?? '')).toBeGreaterThan(Date.parse(entry?.time ?? ''))
  })

  test('records a change without a further command, and nothing of a run that only takes the lock', async () => {
    const { path, recorder, later, take, change, results } = scene()
    await (await take()).release()
    expect([existsSync(path), await results()]).toEqual([false, []])
    const lock = await take()
    await change()
    await expect.poll(results).toEqual(['running'])
    await lock.release()
    await recorder.end(0)
    expect([await results(), later]).toEqual([['done'], []])
    expect(statSync(path).mode & 0o777).toBe(0o600)
  })

  test('shows an aborted run as interrupted', async () => {
    const { recorder, later, take, change, results } = scene()
    const abort = new AbortController()
    const lock = await take(runOptions({ signal: abort.signal }))
    await change()
    await expect.poll(results).toEqual(['running'])
    abort.abort(new Error('Ctrl-C'))
    await lock.release()
    await recorder.end(130)
    await expect.poll(results).toEqual(['interrupted'])
    expect(later).toEqual([])
  })

  test('does not call an operation done between two locks, and corrects a late failure', async () => {
    const { recorder, take, change, results } = scene()
    for (const [type, expected] of [
      ['record-written', 'interrupted'],
      ['record-removed', 'done'],
    ] as const) {
      const lock = await take()
      await change()
      recorder.emit({ type, operation: 'recover' })
      await lock.release()
      expect(await results()).toEqual([expected])
    }
    await recorder.end(1)
    expect(await results()).toEqual(['failed'])
  })

  test('shortens a long history', async () => {
    const { path, take, change, results } = scene()
    mkdirSync(dirname(path))
    writeFileSync(path, 'old\n'.repeat(1999))
    const lock = await take()
    await change()
    await lock.release()
    expect(readFileSync(path, 'utf8').trim().split('\n')).toHaveLength(1001)
    expect(await results()).toEqual(['done'])
  })

  test('records an edit of the inventory that has changed no host', async () => {
    const { recorder, entries } = scene()
    await recorder.onApplied(resolved(minimal()), resolved(minimal({ tls: { caYears: 70 } })))
    await recorder.end(0)
    expect(await entries()).toMatchObject([{ result: 'done', changedKeys: ['tls.caYears'] }])
  })

  test('rotates a file that is written without the lock, and loses no line', async () => {
    const { path } = scene()
    for (const line of ['a', 'b', 'c', 'd'])
      await runBlocks(shell, [{ text: appendEntry, args: [path, line, '3'] }], runOptions())
    expect([`${path}.1`, path].map((file) => readFileSync(file, 'utf8'))).toEqual(['a\nb\nc\n', 'd\n'])
    expect(statSync(path).mode & 0o777).toBe(0o600)
  })

  test('keeps the lock if the history cannot be written', async () => {
    const { path, take, change } = scene()
    writeFileSync(dirname(path), '')
    await take()
    for (let time = 0; time < 3; time++) expect((await change()).blocks).toEqual([{ code: 0, stdout: '' }])
  })
})
