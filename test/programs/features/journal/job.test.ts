import {
  appendFileSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { Journal } from '#features/journal/api.ts'
import { mostRevisionsBehind, replayJournal } from '#features/journal/api.ts'
import { putPrograms } from '../../../unit/steps/local-script.ts'
import { someReleases, startEtcd, type LocalEtcd } from '../../etcd/kv/local-etcd.ts'
import { localHost } from './local-host.ts'

const release = someReleases.at(-1)

describe.skipIf(release === undefined)('the script of the journal, with a real etcd', () => {
  let etcd: LocalEtcd
  let host: Awaited<ReturnType<typeof localHost>>
  let base: Awaited<ReturnType<typeof host.backUp>>
  beforeAll(async () => {
    etcd = await startEtcd(release!.tarball, ['--heartbeat-interval=10', '--election-timeout=50'])
    host = await localHost(etcd)
    base = await host.backUp()
  })
  afterAll(() => etcd.stop())

  const ranges = (): string[] => host.segments().map((name) => name.split('-').slice(1, 3).join('-'))
  const copies = (): string[] => readdirSync(host.copies).toSorted()
  async function saveAfter(...commands: string[]): Promise<string> {
    for (const command of commands) await etcd.etcdctl(...command.split(' '))
    const { code, stdout, stderr } = await host.run()
    expect(code, stderr).toBe(0)
    return stdout + stderr
  }
  async function revisionsIn(journal: Journal, from: number, to: number): Promise<number[]> {
    const revisions: number[] = []
    for await (const events of journal.events(from, to)) revisions.push(...events.map((each) => each.modRevision))
    return revisions
  }

  test('runs continue one segment, whose copies take turns; an idle run adds only the time', async () => {
    for (const value of [1, 2, 3]) expect(await saveAfter(`put a ${value}`)).toMatch(/^saved revisions .*\n$/)
    const before = copies().map((name) => readFileSync(join(host.copies, name)))
    expect(await saveAfter()).toBe('')
    expect(ranges()).toEqual(['1-4'])
    expect(copies()).toEqual(
      ['a', 'b'].map((turn) => expect.stringMatching(`^my-test-[0-9a-f]+-open-${turn}-node1.journal.gz$`)),
    )
    expect(copies().map((name) => readFileSync(join(host.copies, name)))).toEqual(before)
    expect((await (await host.copied()).marks({ timeMs: Date.now() })).map((mark) => mark.revision)).toContain(4)
    expect(readFileSync(join(host.home, 'etcd-journal.prom'), 'utf8')).toMatch(/"saved"\} [1-9][^]*"copied"\} [1-9]/)
  })

  test('a copy that was cut off loses only its own run', async () => {
    const file = join(host.copies, copies()[0]!)
    const whole = readFileSync(file)
    for (const size of [0, 30, whole.length - 60]) {
      truncateSync(file, size)
      expect(await revisionsIn(await host.copied(), 2, 3)).toEqual([2, 3])
      expect((await host.copied()).spans).toEqual([{ from: 2, to: 3 }])
      writeFileSync(file, whole)
    }
  })

  test('after an hour, the segment is closed and copied once', async () => {
    const [name = ''] = host.segments()
    const older = name
      .split('-')
      .with(3, String(Math.floor(Date.now() / 1000) - 3600))
      .join('-')
    renameSync(join(host.folder, 'journal', name), join(host.folder, 'journal', older))
    await saveAfter('put a 4')
    const { mtimeMs } = statSync(join(host.copies, `my-test-${older}`))
    await saveAfter('put a 5')
    expect(ranges()).toEqual(['1-4', '4-6'])
    expect(statSync(join(host.copies, `my-test-${older}`)).mtimeMs).toBe(mtimeMs)
  })

  test('a damaged open segment is saved again, and a damaged copy is named', async () => {
    appendFileSync(join(host.folder, 'journal', host.segments()[1]!), 'x')
    expect(await saveAfter()).toMatch(/saved revisions 5 to 6[^]*does not match its checksum/)
    const closed = join(host.copies, copies()[0]!)
    const whole = readFileSync(closed)
    appendFileSync(closed, 'x')
    await expect(revisionsIn(await host.copied(), 2, 6)).rejects.toMatchObject({
      code: 'journal-gap',
      answered: `${closed}: it does not match its checksum`,
    })
    writeFileSync(closed, whole)
  })

  test('a journal that does not follow from the backup is refused', async () => {
    const replay = {
      journal: await host.copied(),
      revision: 6,
      file: join(etcd.folder, 'out.db'),
      signal: new AbortController().signal,
    }
    await expect(replayJournal({ ...replay, base: { ...base, revision: 3 } })).rejects.toMatchObject({
      code: 'journal-differs',
    })
    expect(readdirSync(etcd.folder).filter((name) => /out\.db|etcd-deploy/.test(name))).toEqual([])
  })

  test('a compaction of saved revisions is no gap, that of one more is, and each gap starts one backup', async () => {
    await saveAfter('compact 6', 'put a 6')
    expect(host.startedBackups()).toBe(0)
    expect(await saveAfter('del a', 'compact --physical 8', 'put a 7')).toContain('lacks revisions 8 to 8')
    await saveAfter()
    expect(host.startedBackups()).toBe(1)
    const { file } = await host.backUp()
    await saveAfter('put a 8', 'compact 10')
    expect(host.startedBackups()).toBe(2)
    expect(readFileSync(file.replace(/db$/, 'info'), 'utf8')).toContain('interim=yes')
    rmSync(file)
    expect((await host.copied()).spans).toEqual([
      { from: 2, to: 7 },
      { from: 9, to: 9 },
    ])
  })

  test('a backup that has closed no gap is repeated as soon as the disk has room for it', async () => {
    const limited = await localHost(etcd, 'small', (text) => text.replace(/^keep_reserve$|^ {2}keep_reserve$/gm, ''))
    await putPrograms(limited.home, { df: 'echo; echo disk 1 1 2048 1% /' })
    await limited.run()
    await etcd.etcdctl('put', 'a', 'lost')
    await etcd.etcdctl('compact', '11')
    for (const _ of [1, 2]) await limited.run()
    expect(limited.startedBackups()).toBe(1)
    rmSync(join(limited.home, 'df'))
    await limited.run()
    expect(limited.startedBackups()).toBe(2)
  })

  test('a host that is too far behind begins at its backup if that is near, or else at the present', async () => {
    const behind = await localHost(etcd, 'behind', (text) => text.replace(`-le ${mostRevisionsBehind} `, '-le 2 '))
    const runAfter = async (writes: number): Promise<string[]> => {
      for (let count = 0; count < writes; count++) await etcd.etcdctl('put', 'a', 'far')
      expect(await behind.run()).toMatchObject({ code: 0 })
      return behind.segments().map((name) => name.split('-').slice(1, 3).join('-'))
    }
    await runAfter(0)
    expect(await runAfter(2)).toEqual(['11-13'])
    expect(await runAfter(3)).toEqual(['11-13', '16-16'])
    expect(behind.startedBackups()).toBe(1)
    for (const _ of [1, 2]) await etcd.etcdctl('put', 'a', 'far')
    await behind.backUp()
    expect(await runAfter(1)).toEqual(['11-13', '16-16', '18-19'])
    expect(behind.startedBackups()).toBe(1)
  })

  test('a watch that runs out of time is not repeated', async () => {
    const slow = await localHost(etcd, 'slow', (text) =>
      text
        .replace('timeout $((60 + count', 'timeout $((5 + count')
        .replace('count=$((target - last))', 'target=$((target + 1)) count=$((target - last))'),
    )
    await slow.run()
    await etcd.etcdctl('put', 'a', 'slow')
    expect(await slow.run()).toMatchObject({ code: 0, stderr: expect.stringContaining('could not send revisions') })
    expect(slow.startedBackups()).toBe(1)
  })

  test('a full disk stops the journal, but loses nothing', async () => {
    const before = host.segments()
    await etcd.etcdctl('put', 'a', '9')
    await putPrograms(host.home, { df: 'echo; echo disk 1 1 2048 1% /' })
    expect(await host.run()).toMatchObject({ code: 1, stderr: expect.stringMatching(/^journal failed: 2 MiB free/) })
    expect(host.segments()).toEqual(before)
  })

  test('an idle cluster copies its segment once after each backup, which shows that no write followed', async () => {
    const idle = await localHost(etcd, 'idle')
    const copiesAfterRuns = async (): Promise<string[]> => {
      for (const _ of [1, 2]) await idle.run()
      return copies().flatMap((name) => /open-(.)-idle/.exec(name)?.[1] ?? [])
    }
    expect(await copiesAfterRuns()).toEqual(['a'])
    await idle.backUp()
    expect(await copiesAfterRuns()).toEqual(['a', 'b'])
  })
})
