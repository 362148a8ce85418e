import { createHash, randomBytes } from 'node:crypto'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, describe, expect, test } from 'vitest'

import type { Host, RunOptions, RunResult } from '#host/host.ts'
import { download } from '#snapshots/download.ts'
import { parseHeader } from '#snapshots/save-script.ts'
import { snapshotSources } from '#snapshots/take.ts'
import { refuseExisting } from '#transfer/part-files.ts'
import { coded } from '../../facts.ts'
import { cluster, endpoint, etcd, host, reading, stopped } from '../observe/samples.ts'

const three = cluster()
let folder: string
let file: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'snapshot-'))
  file = join(folder, 'backup.db')
})
afterEach(() => rmSync(folder, { recursive: true }))

const data = randomBytes(8192)
const whole = Buffer.concat([data, createHash('sha256').update(data).digest()])

/** A host that prints these chunks and then ends with this exit code or error. */
function printing(chunks: readonly Uint8Array[], ending: { code: number } | Error): Host & { ran: string[] } {
  const ran: string[] = []
  return {
    ran,
    name: 'node2',
    target: 'root@node2:22',
    cost: { commands: 0, bytesSent: 0, bytesReceived: 0 },
    run(_blocks, options: RunOptions): Promise<RunResult> {
      ran.push(options.what)
      if (options.stdoutTo !== undefined) {
        for (const chunk of chunks) options.stdoutTo(chunk)
        if (ending instanceof Error) return Promise.reject(ending)
      }
      const code = ending instanceof Error ? 0 : ending.code
      return Promise.resolve({ blocks: [{ code, stdout: '' }], stderr: 'etcd said no', durationMs: 1 })
    },
    lock: () => Promise.reject(new Error('not here')),
    stream: () => Promise.reject(new Error('no streaming')),
    dial: () => Promise.reject(new Error('not here')),
    close: () => {},
  }
}

function downloaded(from: Host, into = file) {
  const [node] = three.nodes
  if (node === undefined) throw new Error('no node')
  const signal = new AbortController().signal
  return download({
    cluster: three,
    node,
    host: from,
    sizeBytes: 8192,
    file: into,
    signal,
    emit: () => {},
    onProgress: () => {},
  })
}

const header = Buffer.from(`snapshot ${whole.length} {"hash":1,"revision":42,"totalKey":7,"totalSize":8192}\n`)

describe('a downloaded snapshot', () => {
  test('is saved with mode 0600 and the revision from its header', async () => {
    const all = Buffer.concat([header, whole])
    // The header arrives in two chunks, the second one with the first data.
    const saved = await downloaded(
      printing([all.subarray(0, 10), all.subarray(10, 500), all.subarray(500)], { code: 0 }),
    )
    expect(saved).toMatchObject({ file, revision: 42, sizeBytes: whole.length })
    expect(readFileSync(file).equals(whole)).toBe(true)
    expect(saved.sha256).toBe(createHash('sha256').update(whole).digest('hex'))
    expect(statSync(file).mode & 0o777).toBe(0o600)
    expect(readdirSync(folder)).toEqual(['.gitignore', 'backup.db'])
  })

  const flipped = Buffer.from(whole)
  flipped.writeUInt8(flipped.readUInt8(100) ^ 1, 100)
  test.each([
    ['incomplete data', [header, whole.subarray(0, 5000)], { code: 0 }, /5000 bytes arrived of 8224/],
    ['damaged data', [header, flipped], { code: 0 }, /does not match the SHA-256/],
    ['other output than a snapshot', [Buffer.from('Usage: etcdctl snapshot …\n')], { code: 0 }, /not a header/],
    ['output without a header', [Buffer.alloc(5000, 120)], { code: 0 }, /not a header/],
    ['a failure of etcd', [], { code: 4 }, /could not save a snapshot/],
    ['a full disk', [], { code: 3 }, /no space/],
    [
      'a lost connection',
      [header, whole.subarray(0, 5000)],
      new Error('the connection was lost'),
      /connection was lost/,
    ],
  ])('is deleted on both machines after %s', async (_, chunks, ending, message) => {
    const from = printing(chunks, ending)
    await expect(downloaded(from)).rejects.toThrow(message)
    expect(readdirSync(folder)).toEqual(['.gitignore'])
    expect(from.ran.at(-1)).toBe('remove the snapshot from the host')
  })

  test('does not overwrite a file that was created meanwhile', async () => {
    const from = printing([header, whole], { code: 0 })
    const run = from.run
    from.run = (blocks, options) => {
      if (options.stdoutTo !== undefined) writeFileSync(file, 'mine')
      return run(blocks, options)
    }
    await expect(downloaded(from)).rejects.toMatchObject({ exitCode: 2 })
    expect(readFileSync(file, 'utf8')).toBe('mine')
    expect(readdirSync(folder)).toEqual(['.gitignore', 'backup.db'])
  })

  test.each([
    ['an existing file', () => writeFileSync(file, 'mine'), /already exists/],
    ['a missing directory', () => (file = join(folder, 'missing', 'backup.db')), /does not exist/],
  ])('%s is refused with exit code 2', (_, prepare, message) => {
    prepare()
    expect(() => refuseExisting(file)).toThrow(
      expect.objectContaining({ exitCode: 2, message: expect.stringMatching(message) }),
    )
  })

  test('replaces the temporary file of a killed run, but not that of a running one', async () => {
    writeFileSync(join(folder, '.backup.db.etcd-deploy.999999999'), 'half')
    writeFileSync(join(folder, '.backup.db.etcd-deploy.1'), 'of a running process')
    await downloaded(printing([header, whole], { code: 0 }))
    expect(existsSync(join(folder, '.backup.db.etcd-deploy.999999999'))).toBe(false)
    expect(existsSync(join(folder, '.backup.db.etcd-deploy.1'))).toBe(true)
  })
})

describe('the header', () => {
  test('has no revision if the host has no tool to read it', () => {
    expect(parseHeader('snapshot 4128 ')).toEqual({ sizeBytes: 4128, revision: undefined })
  })
})

describe('the member for a snapshot', () => {
  const chosen = (hosts: Parameters<typeof reading>[0]) => snapshotSources(three, reading(hosts).observed)[0].node.name
  const applied = (name: string, raftAppliedIndex: bigint) =>
    host(three, name, { etcd: etcd(three, name, {}, { raftAppliedIndex }) })

  test('is the follower with the most recent data', () => {
    expect(chosen({ node2: applied('node2', 90n), node3: applied('node3', 95n) })).toBe('node3')
  })

  test('is each healthy voter in turn, the leader last', () => {
    const { observed } = reading({ node2: stopped(three, 'node2') })
    expect(snapshotSources(three, observed).map(({ node }) => node.name)).toEqual(['node3', 'node1'])
  })

  test('is the leader if no other member is healthy', () => {
    expect(chosen({ node2: stopped(three, 'node2'), node3: stopped(three, 'node3') })).toBe('node1')
  })

  test('is never a learner', () => {
    const learner = etcd(three, 'node3', {}, { isLearner: true, raftAppliedIndex: 999n })
    expect(chosen({ node3: host(three, 'node3', { etcd: learner }) })).toBe('node2')
  })

  test('is a member that answers if the cluster has no quorum', () => {
    const status = endpoint('node1', { leader: undefined })
    const alone = etcd(three, 'node1', { healthy: false, status, members: undefined })
    const { observed } = reading({
      node1: host(three, 'node1', { etcd: alone }),
      node2: stopped(three, 'node2'),
      node3: stopped(three, 'node3'),
    })
    expect(snapshotSources(three, observed)[0]).toMatchObject({ node: { name: 'node1' }, mayLackWrites: true })
  })

  test('does not exist if no member answers, and the error shows the arithmetic', () => {
    const { observed } = reading(Object.fromEntries(three.nodes.map(({ name }) => [name, stopped(three, name)])))
    expect(() => snapshotSources(three, observed)).toThrow(
      expect.objectContaining(coded('no-snapshot-source', 2, 3, 0)),
    )
  })
})
