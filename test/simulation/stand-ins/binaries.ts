import { hash } from 'node:crypto'

import type { AvailableBinaries, BinaryRequest } from '#binaries/get.ts'
import { binaryText } from '../model/files.ts'

export function getBinaries({ version, arch }: BinaryRequest): Promise<AvailableBinaries> {
  const file = (name: string) => {
    const path = binaryText(version, name)
    return { path, size: path.length, sha256: hash('sha256', path), blake2b: '' }
  }
  const files = { etcd: file('etcd'), etcdctl: file('etcdctl'), etcdutl: file('etcdutl') }
  return Promise.resolve({ kind: 'files', version, arch, files })
}

export function cachedBinaries(request: BinaryRequest): Promise<AvailableBinaries> {
  return getBinaries(request)
}
