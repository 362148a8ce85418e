import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'

import { expect, onTestFinished, test, vi } from 'vitest'

import { journalInFiles, openJournals } from '#features/journal/api.ts'
import { eventsIn } from '#features/journal/read/contents.ts'
import type { Script } from '#host/host.ts'
import type { Session } from '#session/session.ts'
import { cluster as sampleCluster } from '../../observe/samples.ts'
import { connectedTo, sampleSession } from '../../session/sample-session.ts'
import { temporaryFolder } from '../../steps/local-script.ts'

const savedS = 1_800_000_000

function connection(name: string, aheadMs: number) {
  const run = ([script]: readonly Script[]) => {
    const listing = `clock ${Date.now() + aheadMs}\nsegment 1 a-1-9-${savedS}-${savedS}-${'0'.repeat(16)}-${name}.journal.gz\n`
    const stdout = script?.args?.[1] === 'marks' ? `#mark ${savedS}000 9\n` : listing
    return Promise.resolve({ blocks: [{ code: 0, stdout }], stderr: '', durationMs: 1 })
  }
  return connectedTo(name, run)
}

test('the times of a host with a slow clock count as later, and those of a fast one never as earlier', async () => {
  const emit = vi.fn<Session['emit']>()
  const connections = new Map([connection('slow', -90_000), connection('fast', 30_000)])
  const cluster = sampleCluster({ backup: { every: '1h', journal: '1m', directory: '/backups' } })
  const journal = (await openJournals(sampleSession({ cluster, connections, emit })))('a')
  const later = (timeMs: number): number => Math.round((timeMs / 1000 - savedS) / 30) * 30
  expect((await journal.marks()).map(({ timeMs }) => later(timeMs))).toEqual([90, 0])
  expect(journal.segments.map(({ toMs }) => later(toMs))).toEqual([90, 0])
  expect(emit.mock.calls).toMatchObject([[{ host: 'slow', code: 'clocks-differ' }]])
})

test('a line that ends between two events is not taken for a whole transaction', () => {
  const begun = '{"Events":[{"kv":{"key":"YQ==","mod_revision":2,"version":1}}'
  expect(eventsIn(Buffer.from(`${begun}],"Created":false}`))).toHaveLength(1)
  expect(() => eventsIn(Buffer.from(begun))).toThrow('incomplete')
})

test('a segment that a download has unpacked is named', async () => {
  const onBroken = vi.fn<(file: string, cause: string) => void>()
  await journalInFiles(['/copies/test-a-open-a-node1.journal'], 'a', onBroken)
  expect(onBroken).toHaveBeenCalledWith('/copies/test-a-open-a-node1.journal', expect.stringContaining('unpacked'))
})

test('earlier copies of a growing segment count only if the later one is damaged or goes another way', async () => {
  const folder = await temporaryFolder(onTestFinished)
  const runs = (...marks: string[]): Buffer =>
    Buffer.concat(['#journal 1 a 1', ...marks].map((line) => gzipSync(`${line}\n`)))
  const early = [1, 2, 3, 4].map((revision) => `#mark ${revision}000 ${revision}`)
  const later = runs(...early, '#mark 5000 5', '#mark 6000 6')
  const ends = async (...copies: Buffer[]): Promise<number[]> => {
    const files = copies.map((_, index) => join(folder, `${index}-a-open-a-node1.journal.gz`))
    for (const [index, file] of files.entries()) writeFileSync(file, copies[index]!)
    return (await journalInFiles(files, 'a', () => {})).segments.map(({ last }) => last)
  }
  expect(await ends(runs(...early), later, later)).toEqual([6])
  expect(await ends(runs(...early, '#mark 5000 7'), later)).toEqual([6, 7])
  expect(await ends(runs(...early), Buffer.from(later).fill(0, 130, 140))).toContain(4)
})
