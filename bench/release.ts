import { basename, join } from 'node:path'

import type { BinaryFile } from '#binaries/cache.ts'
import { getBinaries } from '#binaries/get.ts'
import { mustRun } from '../test/lab/process.ts'
import { newestAvailableRelease } from '../test/lab/releases/prepare.ts'
import { architecture } from '../test/lab/releases/versions.ts'

/** All tools install the same binaries. */
export interface Release {
  version: string
  /** The file as it was downloaded. */
  tarball: string
  /** The directory with the unpacked release. */
  folder: string
  /** `etcd` and `etcdctl` alone, compressed as the release is. */
  packed: string
  /** `etcd` and `etcdctl` as etcd-deploy sends them. */
  programs: BinaryFile[]
}

export async function unpackRelease(into: string): Promise<Release> {
  const { version, tarball } = await newestAvailableRelease()
  const folder = await unpackTarball(tarball, into)
  const packed = join(into, 'packed.tar.gz')
  const programs = ['etcd', 'etcdctl'].map((name) => join(basename(folder), name))
  await mustRun('tar', ['-czf', packed, '-C', into, ...programs])
  // etcd-deploy also unpacks and compresses its binaries before the measurement.
  const source = { kind: 'file' as const, path: tarball }
  const got = await getBinaries({ source, version, arch: architecture, signal: AbortSignal.timeout(300_000) })
  return { version, tarball, folder, packed, programs: got.kind === 'files' ? [got.files.etcd, got.files.etcdctl] : [] }
}

/** Returns the directory with the programs. */
export async function unpackTarball(tarball: string, into: string): Promise<string> {
  const names = await mustRun('tar', ['-xvzf', tarball, '--no-same-owner', '-C', into])
  return join(into, names.split('/')[0] ?? '')
}
