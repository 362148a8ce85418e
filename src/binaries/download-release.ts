import { rm } from 'node:fs/promises'
import { join } from 'node:path'

import { DeployError } from '#base/errors.ts'
import { fillFolder, type CacheEntry } from './cache.ts'
import { checksumInList } from './checksums.ts'
import { openWeb, type Web } from './download.ts'
import type { BinaryRequest } from './get.ts'
import { releaseUrls, tarballName, type ReleaseSource } from './release.ts'
import { unpack } from './unpack.ts'

/** Downloads a release, verifies all known checksums, and stores the binaries in the cache. */
export async function downloadRelease(
  source: ReleaseSource,
  request: BinaryRequest,
  cache: string,
  key: string,
): Promise<CacheEntry['files']> {
  const urls = releaseUrls(source, request)
  const file = tarballName(request)
  const entry = await fillFolder(cache, key, async (folder) => {
    const web = await openWeb(request.signal)
    try {
      const expected = await fetchExpectedSums(web, urls.sums, file, source.sha256?.toLowerCase())
      const tarball = join(folder, 'release.tar.gz')
      const { sha256, size } = await web.save(urls.tarball, tarball, request.onProgress ?? (() => {}))
      for (const { sum, from } of expected) {
        if (sha256 === sum) continue
        throw new DeployError({
          code: 'checksum-mismatch',
          message: `the downloaded ${file} is not the file that ${from} names`,
          tried: `download ${web.shown(urls.tarball)} and compare its SHA-256`,
          answered: `${sha256} (${size} bytes), expected ${sum}`,
          next: [
            'Run the command again: nothing of this download was kept.',
            'If the error remains, the mirror or a proxy sends a different file: do not use it before you know why.',
          ],
        })
      }
      const files = await unpack({
        tarball,
        folder,
        version: request.version,
        arch: request.arch,
        signal: request.signal,
      })
      await rm(tarball)
      return { v: 3, tarball: { sha256 }, files }
    } finally {
      await web.close()
    }
  })
  return entry.files
}

interface ExpectedSum {
  sum: string
  from: string
}

async function fetchExpectedSums(
  web: Web,
  url: string | undefined,
  file: string,
  pinned: string | undefined,
): Promise<ExpectedSum[]> {
  const expected: ExpectedSum[] = pinned === undefined ? [] : [{ sum: pinned, from: "the inventory's sha256" }]
  if (url === undefined) return expected
  const sums = await web.text(url, { absenceIsFine: pinned !== undefined })
  if (sums === undefined) return expected
  const sum = checksumInList(sums, file)
  // etcd has published lists that lack some of their files.
  if (sum === undefined && pinned !== undefined) return expected
  if (sum === undefined)
    throw new DeployError({
      message: `SHA256SUMS does not name ${file}`,
      tried: `GET ${web.shown(url)}`,
      answered: sums,
      next: [
        'Check the version and the architecture; `etcd-deploy` needs the SHA256SUMS of the same release.',
        `If the list is incomplete, name the checksum yourself: binaries: { mirror: '…', sha256: '…' }`,
        ...(sums.trimStart().startsWith('<')
          ? ['Open the URL in a browser on this machine: a proxy or login portal answered instead of the server.']
          : []),
      ],
    })
  return [...expected, { sum, from: 'SHA256SUMS' }]
}
