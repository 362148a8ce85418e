import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { program } from '../../instruments/run-cli.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { putMegabytes } from '../support/fill-database.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, eventText, problemText } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { reclaim, timeout } from './reclaim.ts'

const data = '/var/lib/etcd'
const patiently = { timeout: 90_000, interval: 100 }
const flags = ['--yes', '--allow-downtime']
const onHost = (script: string, input?: string): Promise<string> => hostOutput('node1', script, input)
let site: Site

describe('30 MB of keys with 50 MB of history', { timeout }, () => {
  beforeAll(async () => {
    // This release stops even a single member for its defragmentation, so the test can slow that down.
    site = await newCluster(['node1'], { version: '3.5.16', settings: { 'quota-backend-bytes': '128MiB' } })
    await onHost(
      `systemctl stop etcd; cp -a ${data} /tmp/data; mount -t tmpfs -o size=2G data ${data}; cp -a /tmp/data/. ${data}; systemctl start etcd
       for part in $(seq 6); do { echo; seq 100 | sed "s|.*|put a/$part/& v|"; echo; echo; } | etcdctl txn; done`,
    )
    await putMegabytes(30, 'key$i')
    await putMegabytes(50, 'history')
  }, timeout)
  afterAll(async () => {
    site.remove()
    await labReset(['node1'])
  }, timeout)

  test('a host deletes the snapshot of an interrupted download after half an hour', async () => {
    const kept = '/var/lib/etcd-deploy/etcd/snapshot.kept.*'
    const parts = (): string[] => readdirSync(site.folder).filter((name) => name.includes('.etcd-deploy.'))
    const left = (): Promise<string> => onHost(`ls -d ${kept} /etc/tmpfiles.d/etcd-deploy-snap* 2>/dev/null || :`)
    const file = join(site.folder, 'large.db')
    await onHost('tc qdisc add dev eth0 root tbf rate 2mbit burst 64kb latency 20ms')
    const words = [program, 'snapshot', 'save', '-i', site.file, file]
    const child = spawn(process.execPath, words, { env: { ...process.env, ...site.env }, stdio: 'ignore' })
    const ended = once(child, 'close')
    try {
      await expect.poll(() => onHost(`cat ${kept}/header || :`), patiently).toContain('revision')
    } finally {
      child.kill('SIGKILL')
      await ended
      await onHost('tc qdisc del dev eth0 root')
    }
    expect(parts()).toHaveLength(1)
    expect(await left()).toMatch(/\.conf\n.*snapshot\.kept/)

    await onHost(`touch -c -d '31 minutes ago' ${kept}`)
    await expect.poll(left, patiently).toBe('')
    const run = await site.run(['snapshot save', file])
    expect(run.code, run.stderr).toBe(0)
    expect([run.stderr.includes('interrupted'), parts()]).toEqual([false, []])
  })

  test('a disk that is too small for the keys is refused before the compaction', async () => {
    await leaveFree(128 + 20)
    const run = await reclaim(site, 3, ...flags)
    expect(problemText(run)).toMatch(/a defragmentation needs 15\d MiB/)
    expect(eventsOf(run, 'change-begin')).toEqual([])
    await onHost('etcdctl get a/1/1 --rev=2')
  })

  test('a disk that is only too small for the history is enough, and the defragmentation shows its progress', async () => {
    await leaveFree(128 + 60)
    const tool = '/opt/etcd/bin/etcdctl'
    const slowly = `for size in 1 2 3 4; do truncate -s \${size}M ${data}/member/snap/db.tmp.slow; sleep 1; done`
    const wrapper = `#!/bin/sh\n[ "$1" != defrag ] || ${slowly}\nexec ${tool}.real "$@"\n`
    await onHost(`mv ${tool} ${tool}.real; cat >${tool}; chmod 755 ${tool}`, wrapper)
    onTestFinished(async () => void (await onHost(`mv ${tool}.real ${tool}`)))
    const run = await reclaim(site, 0, ...flags)
    expect(eventText(run)).not.toContain('unless the compaction frees enough')
    expect(eventsOf(run, 'progress')).toContainEqual(
      expect.objectContaining({
        what: 'stop and defragment the member',
        done: expect.any(Number),
        total: expect.toSatisfy((total: number) => total > 30e6 && total < 60e6),
      }),
    )
  })
})

async function leaveFree(mebibytes: number): Promise<void> {
  await onHost(`mount -o remount,size=$(($(df -m --output=used ${data} | tail -n 1) + ${mebibytes}))M ${data}`)
}
