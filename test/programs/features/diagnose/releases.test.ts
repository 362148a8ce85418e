import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'node:tls'

import { expect, test } from 'vitest'

import { KvClient } from '#etcd/kv/client.ts'
import { Grpc } from '#etcd/kv/grpc.ts'
import { prefixRange } from '#etcd/kv/model.ts'
import type { Field } from '#etcd/kv/protobuf.ts'
import { rangeStreamSince } from '#etcd/releases/changes.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import { eventsInLine } from '#features/diagnose/collect/log-lines.ts'
import { metricsIn } from '#features/diagnose/collect/metrics.ts'
import { eventSchema, type LogEvent } from '#features/diagnose/recording.ts'
import { fetchMetricsText } from '#observe/fetch-metrics.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { put, putBatch } from '../../../incidents/scene.ts'
import { startLoopbackCluster } from '../../../instruments/loopback-cluster.ts'
import { cachedReleases } from '../../../lab/releases/prepare.ts'
import { leafRequest, sampleCa } from '../../../unit/pki/samples.ts'

// Each release goes through the same incidents, and the parsers must extract the same facts from each.

const newestOfSeries = new Map(cachedReleases().map((release) => [release.version.slice(0, 3), release]))
const variants = [...newestOfSeries].flatMap(([series, { tarball }]) =>
  (series === '3.3' ? [] : series === '3.4' ? ['zap', 'capnslog'] : ['zap']).map((logger) => ({
    series,
    logger,
    tarball,
  })),
)

const patience = { timeout: 60_000, interval: 50 }
const [number, text] = [expect.any(Number) as number, expect.any(String) as string]
const { key, end } = prefixRange(Buffer.from('/invoices/paid/'))
// oxfmt-ignore
const readAll: Field[] = [[1, key], [2, end]]

test.for(variants)(
  'the log and the metrics of etcd $series with $logger',
  { timeout: 240_000 },
  async ({ series, logger, tarball }, { onTestFinished }) => {
    const events: LogEvent[] = []
    const cluster = await startLoopbackCluster(tarball, {
      mutualTls: true,
      flags: { logger, 'log-outputs': 'stderr' },
      onLogLine: (name, line) => events.push(...eventsInLine(`${new Date().toISOString()} ${name} etcd[1]: ${line}`)),
    })
    onTestFinished(() => cluster.end())
    const signal = AbortSignal.timeout(240_000)
    const port = Number(new URL(cluster.endpoints[0]?.url ?? '').port)
    const dial = (protocol: string, identity = {}) =>
      connect({ host: '127.0.0.1', port, ALPNProtocols: [protocol], ...cluster.tls, ...identity })
    const metrics = async () => metricsIn(await fetchMetricsText(dial('http/1.1'), signal), 0).metrics
    /** Repeats the action until etcd has logged the event, because durations depend on the machine. */
    const logs = (event: Partial<LogEvent>, action?: () => Promise<unknown>) =>
      expect
        .poll(async () => {
          if (!events.some((each) => expect.objectContaining(event).asymmetricMatch(each))) await action?.()
          return events.filter(({ kind }) => kind === event.kind)
        }, patience)
        .toContainEqual(expect.objectContaining(event))

    for (const kind of ['start', 'bootstrap', 'campaign'] as const) await logs({ kind })
    await logs({ kind: 'leader', peer: text, number })
    await expect.poll(() => cluster.etcdctl(['endpoint', 'health']), patience).toBeDefined()
    await logs({ kind: 'ready' })
    const grpc = new Grpc('node1', dial('h2').setNoDelay(), signal)
    onTestFinished(grpc.close)
    const kv = new KvClient(grpc)
    const read = (method = 'KV/Range') => grpc.one({ method, what: 'read all', request: readAll })

    for (let batch = 0; batch < 100; batch++) await putBatch(kv, '/invoices/paid/', batch, 10)
    const ofReads = { prefix: '/invoices/paid/', keys: 10_000, tookMs: number }
    const readOften = () => Promise.all(Array.from({ length: 40 }, () => read()))
    await logs({ kind: 'slow-request', operation: 'read', bytes: number, ...ofReads }, readOften)
    // The plain log has no traces.
    if (logger === 'zap') await logs({ kind: 'read-work', ...ofReads }, readOften)

    const writeLate = async (): Promise<void> => {
      for (const name of ['node2', 'node3']) cluster.signal(name, 'SIGSTOP')
      const written = put(kv, '/invoices/drafts/planted', 100).catch(() => {})
      await sleep(400)
      for (const name of ['node2', 'node3']) cluster.signal(name, 'SIGCONT')
      await written
    }
    // Before 3.5, etcd logs no slow answers, and no trace of a transaction.
    if (series !== '3.4') {
      await logs(
        { kind: 'slow-answer', operation: 'write', prefix: '/invoices/drafts/', address: '127.0.0.1' },
        writeLate,
      )
      await logs({ kind: 'revision', number }, writeLate)
    }

    const before = await metrics()
    await read(atLeast(series, rangeStreamSince) ? 'KV/RangeStream' : 'KV/Range')
    await expect(put(kv, '/invoices/drafts/planted', 1, 7n)).rejects.toThrow('rejected')
    const after = await metrics()
    expect(after.figures.reads - before.figures.reads).toBe(1)
    expect(after.figures.sentBytes - before.figures.sentBytes).toBeGreaterThan(300_000)
    expect(after.failures).toContainEqual({ method: 'Txn', status: 'NotFound', count: 1 })
    for (const figure of [
      'hasLeader',
      'committed',
      'applied',
      'keys',
      'revision',
      'sizeBytes',
      'inUseBytes',
      'quotaBytes',
      'memoryBytes',
      'cpuS',
      'startedAtS',
      'descriptors',
      'mostDescriptors',
    ] as const)
      if (process.platform === 'linux') expect(after.figures[figure], figure).toBeGreaterThan(0)

    const foreign = await makeLeaf(await sampleCa(), leafRequest({ kind: 'client' }))
    const stranger = dial('h2', { cert: foreign.certificate.pem, key: foreign.key.reveal() }).on('error', () => {})
    await logs({ kind: 'client-rejected', address: '127.0.0.1', name: 'unknown-ca' })
    stranger.destroy()

    await cluster.etcdctl(['compact', '--physical', '50'])
    await logs({ kind: 'compaction', tookMs: number })
    await cluster.etcdctl(['--command-timeout=60s', 'defrag'])
    for (const kind of ['defrag-begin', 'defrag-end'] as const) await logs({ kind })
    await grpc.one({ method: 'Maintenance/Snapshot', what: 'save', request: [] })
    await logs({ kind: 'backup' })

    // oxfmt-ignore
    await grpc.one({ method: 'Maintenance/Alarm', what: 'raise NOSPACE', request: [[1, 1], [2, 1], [3, 1]] })
    await logs({ kind: 'no-space' }, () => put(kv, '/a', 1).catch(() => {}))
    await cluster.etcdctl(['alarm', 'disarm'])
    // Since 3.6, etcd logs neither the start nor the end of an alarm.
    if (series < '3.6') for (const kind of ['alarm', 'alarm-end'] as const) await logs({ kind, name: 'NOSPACE' })

    events.length = 0
    await cluster.kill('node3')
    await logs({ kind: 'peer-lost', peer: text, level: 'warn', error: 'connection refused' })
    await cluster.kill('node2', 'SIGTERM')
    await logs({ kind: 'stop' })
    await logs({ kind: 'leader-lost', peer: text, number })
    cluster.start('node3')
    await logs({ kind: 'peer-back', peer: text })
    await logs({ kind: 'ready' })
    expect(events.map(({ kind }) => kind)).not.toContain('bootstrap')
    expect(events.filter((event) => !eventSchema.safeParse(event).success)).toEqual([])
  },
)
