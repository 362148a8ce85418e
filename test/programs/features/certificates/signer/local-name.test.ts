import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { etcdctlWrapper } from '#deployed/service/etcdctl-wrapper.ts'
import { dialLine } from '#desired/local-dial.ts'
import { sansOf } from '#pki/sans.ts'
import { cluster } from '../../../../unit/observe/samples.ts'
import { temporaryFolder } from '../../../../unit/pki/openssl.ts'

test('with a signer, one script etcdctl dials a name that the present certificate has', () => {
  const folder = temporaryFolder()
  const plain = cluster({ tls: { mode: 'mutual', signer: { ca: 'ca.pem' } } })
  const of = { ...plain, paths: { ...plain.paths, bin: folder, config: join(folder, 'etcd') } }
  const [node = expect.unreachable()] = of.nodes
  const at = layoutOf(of)
  mkdirSync(at.adminDir)
  writeFileSync(at.etcdctl, '#!/bin/sh\nprintf %s "$ETCDCTL_ENDPOINTS"\n', { mode: 0o755 })
  const dialed = (...more: string[]): string =>
    execFileSync('sh', ['-c', etcdctlWrapper(of, node), '-', 'defrag', ...more], { encoding: 'utf8' })
  const install = (...names: string[]): void =>
    writeFileSync(at.adminCa, `${dialLine(node, sansOf(names))}-----BEGIN\n`)
  const { address } = node.client
  expect(dialed('--cacert=own.pem')).toBe(`https://${address}:2379`)
  install('127.0.0.1', address)
  expect(dialed()).toBe('https://127.0.0.1:2379')
  install(address)
  expect(dialed()).toBe(`https://${address}:2379`)
})
