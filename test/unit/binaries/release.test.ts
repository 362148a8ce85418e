import type { Dispatcher } from 'undici'
import { expect, test } from 'vitest'

import { badAnswer } from '#binaries/download-errors.ts'
import { releaseUrls } from '#binaries/release.ts'

test('a pre-release is downloaded under its whole name', () => {
  expect(releaseUrls({ kind: 'official' }, { version: '3.8.0-rc.0', arch: 'amd64' }).tarball).toMatch(
    /\/download\/v3\.8\.0-rc\.0\/etcd-v3\.8\.0-rc\.0-linux-amd64\.tar\.gz$/,
  )
})

test('if GitHub has no SHA256SUMS, the advice leads to the same tarball with a checksum in the inventory', () => {
  const release = { version: '3.3.27', arch: 'amd64' } as const
  const { sums = '', tarball } = releaseUrls({ kind: 'official' }, release)
  const { next } = badAnswer({ url: sums }, { statusCode: 404, headers: {} } as Dispatcher.ResponseData, '')
  const [, url = ''] = /mirror: '([^']+)', sha256:/.exec(next.join('\n')) ?? []
  expect(releaseUrls({ kind: 'mirror', url, sha256: '0' }, release).tarball).toBe(tarball)
})
