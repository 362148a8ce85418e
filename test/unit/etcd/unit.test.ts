import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { unitText } from '#deployed/service/unit.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { cluster } from '../observe/samples.ts'

const of = cluster({ paths: { data: '/srv/data', wal: '/srv/wal' } })

function linesOf(desired: Cluster, systemd = 252): string[] {
  const [node] = desired.nodes
  if (node === undefined) throw new Error('a node')
  return unitText(clusterOn(desired, node), node, systemd).split('\n')
}

describe('the unit', () => {
  test.each([
    ['waits for the file systems of data and WAL', 'RequiresMountsFor=/srv/data /srv/wal'],
    ['is ready once the member has quorum', 'Type=notify'],
    ['waits for the other members without a time limit', 'TimeoutStartSec=0'],
    ['allows many open files', 'LimitNOFILE=65536'],
    ['has a higher CPU priority', 'Nice=-10'],
    ['uses the best-effort class for the disk', 'IOSchedulingClass=best-effort'],
    ['has a high priority in that class', 'IOSchedulingPriority=2'],
    ['starts at boot', 'WantedBy=multi-user.target'],
  ])('%s: %s', (_, line) => {
    expect(linesOf(of)).toContain(line)
  })

  test('lets etcd read /proc/sys, for its listen backlog and its process metrics', () => {
    expect(linesOf(of).join('\n')).not.toContain('ProcSubset')
  })

  test('lets etcd lock its database in memory if a setting requires it', () => {
    expect(linesOf(of).join('\n')).not.toContain('LimitMEMLOCK')
    expect(linesOf(cluster({ settings: { 'memory-mlock': true } }))).toContain('LimitMEMLOCK=infinity')
  })

  test('lets etcd listen on ports below 1024 if a setting requires it', () => {
    const allowed = 'AmbientCapabilities=CAP_NET_BIND_SERVICE'
    expect(linesOf(of)).toContain('AmbientCapabilities=')
    expect(linesOf(cluster({ settings: { 'listen-metrics-urls': 'http://0.0.0.0:80' } }))).toContain(allowed)
    expect(linesOf(cluster({ nodes: { a: { address: '10.0.0.1', client: { port: 443 } } } }))).toContain(allowed)
  })

  test.each<[string, string | string[], string[]]>([
    ['its own directory in /var/log, which systemd creates', '/var/log/etcd/etcd.log', ['LogsDirectory=etcd']],
    ['another directory, if it exists', ['stderr', '/srv/logs/etcd.log'], ['ReadWritePaths=-/srv/logs']],
    ['nothing more for logs beside the data', '/srv/data/etcd.log', []],
    ['nothing more for a file in the root directory', '/etcd.log', []],
    ['nothing more for a directory that the unit hides', '/tmp/etcd.log', []],
    ['nothing more for the journal', 'systemd/journal', []],
  ])('lets etcd write its log files: %s', (_, outputs, expected) => {
    const withLogs = cluster({ paths: { data: '/srv/data', wal: '/srv/wal' }, settings: { 'log-outputs': outputs } })
    expect(linesOf(withLogs).filter((line) => !linesOf(of).includes(line))).toEqual(expected)
  })

  test('allows chown only for the rotation of logs', () => {
    const rotating = cluster({ settings: { 'log-outputs': '/var/log/etcd/etcd.log', 'enable-log-rotation': true } })
    expect(linesOf(rotating)).toContain('SystemCallFilter=@chown')
    expect(linesOf(of)).not.toContain('SystemCallFilter=@chown')
  })

  test('filters system calls only if systemd knows their groups', () => {
    expect(linesOf(of, 238).join('\n')).not.toContain('SystemCallFilter=')
    expect(linesOf(of, 239).join('\n')).toContain('SystemCallFilter=@system-service')
  })

  test('writes the file was-ready as root if systemd supports it, so that etcd cannot change it', () => {
    const ready = layoutOf(of).readyDir
    const [older, newer] = [linesOf(of, 230).join('\n'), linesOf(of, 231).join('\n')]
    expect(newer).toMatch(/^ExecStartPre=\+\/bin\/sh -c/m)
    expect(newer).toMatch(/^ExecStartPost=\+\/bin\/sh -c/m)
    expect(newer).toMatch(/^ReadWritePaths=\/srv\/data \/srv\/wal$/m)
    expect(older).toMatch(new RegExp(`^ReadWritePaths=/srv/data /srv/wal ${ready}$`, 'm'))
    expect(older).not.toContain('=+')
  })

  test('removes proxies of the host in upper and lower case, also if systemd does not know UnsetEnvironment', () => {
    const names = [
      'HTTP_PROXY',
      'http_proxy',
      'HTTPS_PROXY',
      'https_proxy',
      'ALL_PROXY',
      'all_proxy',
      'NO_PROXY',
      'no_proxy',
    ]
    expect(linesOf(of)).toContain(`UnsetEnvironment=${names.join(' ')}`)
    expect(linesOf(of, 219)).toContain(`Environment=${names.map((name) => `${name}=`).join(' ')}`)
  })

  test.each(['Environment=HTTPS_PROXY=http://10.0.0.1:3128', 'Environment=A=1 "HTTPS_PROXY=http://10.0.0.1:3128"'])(
    'keeps a proxy that the inventory sets: %s',
    (line) => {
      const lines = linesOf(cluster({ service: { dropIn: [line] } }))
      const unset = lines.find((each) => each.startsWith('UnsetEnvironment='))?.split(/[= ]/)
      expect(unset).toContain('HTTP_PROXY')
      expect(unset).not.toContain('HTTPS_PROXY')
    },
  )

  test('ends the [Service] section with the lines of the inventory', () => {
    const lines = linesOf(cluster({ service: { dropIn: ['MemoryHigh=2G'] } }))
    expect(lines.indexOf('MemoryHigh=2G')).toBeGreaterThan(lines.indexOf('Nice=-10'))
    expect(lines.indexOf('MemoryHigh=2G')).toBeLessThan(lines.indexOf('[Install]'))
  })
})
