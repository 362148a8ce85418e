import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readdir, readFile, stat, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { gunzipSync, gzipSync } from 'node:zlib'

import { describe, expect, test } from 'vitest'

import type { BinaryFiles } from '#binaries/cache.ts'
import { getBinaries, type AvailableBinaries } from '#binaries/get.ts'
import type { BinarySource } from '#inventory/model.ts'
import { failure } from '../../unit/binaries/failure.ts'
import {
  amd64,
  arm64,
  elf,
  release,
  serve,
  serveFiles,
  sha256,
  tar,
  temporaryFolder,
  type Packed,
} from '../../unit/binaries/fakes.ts'

const version = '3.6.18'
const file = `etcd-v${version}-linux-amd64.tar.gz`
const path = `/v${version}/${file}`
const sumsPath = `/v${version}/SHA256SUMS`

function mirror(origin: string, pinned?: string): BinarySource {
  const url = `${origin}/v{version}/{file}`
  return pinned === undefined ? { kind: 'mirror', url } : { kind: 'mirror', url, sha256: pinned }
}

function sums(tarball: Buffer): string {
  return `${'0'.repeat(64)}  etcd-v${version}-linux-arm64.tar.gz\n${sha256(tarball)}  ${file}\n`
}

async function get(
  source: BinarySource,
  cacheDir: string,
  more: { onProgress?: (done: number, total: number | undefined) => void } = {},
) {
  const signal = new AbortController().signal
  const binaries = await getBinaries({ source, version, arch: 'amd64', signal, cacheDir, ...more })
  return filesOf(binaries)
}

function filesOf(binaries: AvailableBinaries) {
  if (binaries.kind !== 'files') throw new Error('no files')
  return binaries.files
}

describe('a release from a mirror', () => {
  test('is downloaded, verified and unpacked, and the result has the checksums of the files', async () => {
    const tarball = release(version)
    const { origin } = await serveFiles({ [path]: tarball, [sumsPath]: sums(tarball) })
    const progress: [number, number | undefined][] = []
    const files = await get(mirror(origin), await temporaryFolder(), { onProgress: (...at) => progress.push(at) })
    expect(Object.keys(files).toSorted()).toEqual(['etcd', 'etcdctl', 'etcdutl'])
    for (const name of ['etcd', 'etcdctl', 'etcdutl'] as const) {
      const content = elf(amd64, name)
      expect(files[name]).toMatchObject({ size: content.length, sha256: sha256(content) })
      expect(await readFile(files[name]?.path ?? '')).toEqual(content)
      const gzip = await readFile(files[name]?.gzip?.path ?? '')
      expect(gzip).toHaveLength(files[name]?.gzip?.size ?? 0)
      expect(gunzipSync(gzip)).toEqual(content)
    }
    expect(progress.at(-1)).toEqual([tarball.length, tarball.length])
  })

  test('is not requested again if it is in the cache', async () => {
    const tarball = release(version)
    const { origin, asked } = await serveFiles({ [path]: tarball, [sumsPath]: sums(tarball) })
    const cache = await temporaryFolder()
    const first = await get(mirror(origin), cache)
    expect(asked).toEqual([sumsPath, path])
    expect(await get(mirror(origin), cache)).toEqual(first)
    expect(asked).toHaveLength(2)
  })

  test.each([
    ['file', (files: BinaryFiles) => files.etcd?.path],
    ['compressed file', (files: BinaryFiles) => files.etcd?.gzip?.path],
  ])('is downloaded again if a cached %s has changed', async (_, of) => {
    const tarball = release(version)
    const { origin, asked } = await serveFiles({ [path]: tarball, [sumsPath]: sums(tarball) })
    const cache = await temporaryFolder()
    const first = await get(mirror(origin), cache)
    await writeFile(of(first) ?? '', 'cut')
    const second = await get(mirror(origin), cache)
    expect(await readFile(second.etcd.path)).toEqual(elf(amd64, 'etcd'))
    expect(asked.filter((each) => each === path)).toHaveLength(2)
  })

  test('is cached in a directory that only its owner can read', async () => {
    const tarball = release(version)
    const { origin } = await serveFiles({ [path]: tarball, [sumsPath]: sums(tarball) })
    const cache = join(await temporaryFolder(), 'etcd-deploy', 'binaries')
    await get(mirror(origin), cache)
    expect((await stat(cache)).mode & 0o777).toBe(0o700)
  })

  test('is refused if the checksum is wrong, and not cached', async () => {
    const { origin } = await serveFiles({ [path]: release(version, amd64, 'evil'), [sumsPath]: sums(release(version)) })
    const cache = await temporaryFolder()
    const error = await failure(get(mirror(origin), cache))
    expect(error.message).toContain('not the file that SHA256SUMS names')
    expect(error.answered).toContain(`expected ${sha256(release(version))}`)
    expect(await readdir(cache)).toEqual([])
  })

  test('is accepted without SHA256SUMS if `sha256` is in the inventory', async () => {
    const tarball = release(version)
    const { origin } = await serveFiles({ [path]: tarball })
    await get(mirror(origin, sha256(tarball).toUpperCase()), await temporaryFolder())
    const error = await failure(get(mirror(origin), await temporaryFolder()))
    expect(error.message).toContain('SHA256SUMS could not be downloaded')
    expect(error.next.join('\n')).toMatch(/mirror has no checksums.*sha256/)
  })

  test('is refused if `sha256` in the inventory differs, also if SHA256SUMS matches or the release is cached', async () => {
    const tarball = release(version)
    const { origin } = await serveFiles({ [path]: tarball, [sumsPath]: sums(tarball) })
    const cache = await temporaryFolder()
    await get(mirror(origin), cache)
    const error = await failure(get(mirror(origin, 'a'.repeat(64)), cache))
    expect(error.message).toContain("the inventory's sha256")
    await get(mirror(origin), cache)
  })

  test('needs `sha256` if SHA256SUMS does not list the tarball', async () => {
    const tarball = release(version)
    const { origin } = await serveFiles({ [path]: tarball, [sumsPath]: `${'0'.repeat(64)}  other.tar.gz\n` })
    const cache = await temporaryFolder()
    expect((await failure(get(mirror(origin), cache))).message).toContain(`does not name ${file}`)
    expect(await failure(get(mirror(origin, 'a'.repeat(64)), cache))).toMatchObject({ code: 'checksum-mismatch' })
    await get(mirror(origin, sha256(tarball)), cache)
  })

  test('is refused if the server sends a web page instead of SHA256SUMS', async () => {
    const { origin } = await serveFiles({
      [path]: release(version),
      [sumsPath]: '<!DOCTYPE html><title>Log in</title>',
    })
    const error = await failure(get(mirror(origin), await temporaryFolder()))
    expect(error.next.join('\n')).toMatch(/proxy or login portal/)
  })

  test('needs `sha256` if the URL has no {file}', async () => {
    const tarball = release(version)
    const { origin } = await serveFiles({ '/etcd.tgz': tarball })
    const source = { kind: 'mirror' as const, url: `${origin}/etcd.tgz` }
    expect((await failure(get(source, await temporaryFolder()))).exitCode).toBe(2)
    await get({ ...source, sha256: sha256(tarball) }, await temporaryFolder())
  })

  test('is refused if its programs are for another architecture', async () => {
    const tarball = release(version, arm64)
    const { origin } = await serveFiles({ [path]: tarball, [sumsPath]: sums(tarball) })
    const cache = await temporaryFolder()
    const error = await failure(get(mirror(origin), cache))
    expect(error.message).toBe('etcd is built for arm64; these hosts are amd64')
    expect(await readdir(cache)).toEqual([])
  })

  test('is not downloaded completely after an abort, whose reason is thrown', async () => {
    const tarball = release(version)
    const { origin } = await serve((request, response) => {
      if (request.url === sumsPath) response.end(sums(tarball))
      else response.writeHead(200, { 'content-length': tarball.length }).write(tarball.subarray(0, 20))
    })
    const cache = await temporaryFolder()
    const controller = new AbortController()
    const reason = new Error('interrupted')
    const getting = getBinaries({
      source: mirror(origin),
      version,
      arch: 'amd64',
      signal: controller.signal,
      cacheDir: cache,
      onProgress: () => controller.abort(reason),
    })
    await expect(getting).rejects.toBe(reason)
    expect(await readdir(cache)).toEqual([])
  })
})

describe('several processes with the same cache', () => {
  const entry = pathToFileURL('src/binaries/get.ts').href

  function start(origin: string, cacheDir: string) {
    const request = JSON.stringify({ source: mirror(origin), version, arch: 'amd64', cacheDir })
    const script = `
      import { getBinaries } from ${JSON.stringify(entry)}
      const binaries = await getBinaries({ ...${request}, signal: new AbortController().signal })
      console.log(binaries.files.etcd.sha256)`
    const child = spawn(process.execPath, ['--input-type=module', '-e', script], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    let out = ''
    child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()))
    const ended = new Promise<string>((resolve) => child.on('close', () => resolve(out.trim())))
    return { child, ended }
  }

  test('incomplete files of a killed download are not used', async () => {
    const tarball = release(version)
    let whole = false
    let halfSent = () => {}
    const half = new Promise<void>((resolve) => (halfSent = resolve))
    const { origin } = await serve((request, response) => {
      if (request.url === sumsPath) return response.end(sums(tarball))
      if (whole) return response.end(tarball)
      response.writeHead(200, { 'content-length': tarball.length })
      return response.write(tarball.subarray(0, tarball.length / 2), halfSent)
    })
    const cache = await temporaryFolder()
    const { child, ended } = start(origin, cache)
    await half
    child.kill('SIGKILL')
    await ended
    whole = true
    const files = await get(mirror(origin), cache)
    expect(await readFile(files.etcd.path)).toEqual(elf(amd64, 'etcd'))
  })

  test('files of a killed download are removed after a day', async () => {
    const tarball = release(version)
    const { origin } = await serveFiles({ [path]: tarball, [sumsPath]: sums(tarball) })
    const cache = await temporaryFolder()
    const old = join(cache, `${version}-amd64-official-abc.json.tmp`)
    await writeFile(old, '{')
    const twoDaysAgo = Date.now() / 1000 - 2 * 24 * 60 * 60
    await utimes(old, twoDaysAgo, twoDaysAgo)
    const files = await get(mirror(origin), cache)
    expect(await readdir(cache)).not.toContain(`${version}-amd64-official-abc.json.tmp`)
    expect(await readFile(files.etcd.path)).toEqual(elf(amd64, 'etcd'))
  })

  test('two simultaneous downloads both return complete files', async () => {
    const tarball = release(version)
    const { origin } = await serveFiles({ [path]: tarball, [sumsPath]: sums(tarball) })
    const cache = await temporaryFolder()
    const sum = sha256(elf(amd64, 'etcd'))
    expect(await Promise.all([start(origin, cache).ended, start(origin, cache).ended])).toEqual([sum, sum])
    expect((await get(mirror(origin), cache)).etcd.sha256).toBe(sum)
  })
})

describe('files of the user', () => {
  async function tarballOf(entries: Packed[]): Promise<BinarySource> {
    const path = join(await temporaryFolder(), 'etcd.tar.gz')
    await writeFile(path, gzipSync(tar(entries)))
    return { kind: 'file', path }
  }
  const both = [
    { name: 'top/etcd', content: elf(amd64, 'etcd') },
    { name: 'top/etcdctl', content: elf(amd64, 'etcdctl') },
  ]

  test('a tarball is unpacked once, and again after it has changed', async () => {
    const cache = await temporaryFolder()
    const source = { kind: 'file' as const, path: join(await temporaryFolder(), 'etcd.tar.gz') }
    await writeFile(source.path, release(version))
    const first = await get(source, cache)
    expect((await get(source, cache)).etcd.path).toBe(first.etcd.path)
    await writeFile(source.path, release(version, amd64, ', another build'))
    expect((await get(source, cache)).etcd.sha256).toBe(sha256(elf(amd64, 'etcd, another build')))
  })

  test('a tarball is refused if its checksum differs from `sha256`', async () => {
    const source = (await tarballOf(both)) as Extract<BinarySource, { kind: 'file' }>
    const error = await failure(get({ ...source, sha256: 'b'.repeat(64) }, await temporaryFolder()))
    expect(error.message).toContain("not the file that the inventory's sha256 names")
  })

  test('etcdutl may be missing, because it only exists since 3.5', async () => {
    const files = await get(await tarballOf(both), await temporaryFolder())
    expect(files.etcdutl).toBeUndefined()
  })

  test.each<[string, Packed[], string]>([
    [
      'a path outside of the archive',
      [
        { name: '../etcd', content: elf(amd64) },
        { name: '../etcdctl', content: elf(amd64) },
      ],
      'has no etcd',
    ],
    [
      'an absolute path',
      [
        { name: '/etcd', content: elf(amd64) },
        { name: '/etcdctl', content: elf(amd64) },
      ],
      'has no etcd',
    ],
    ['a program in a subdirectory', [{ name: 'top/bin/etcd', content: elf(amd64) }], 'has no etcd'],
    ['a symbolic link', [{ name: 'top/etcd', type: '2', linkTo: '/bin/sh' }], 'top/etcd is not a regular file'],
    ['a hard link', [{ name: 'top/etcd', type: '1', linkTo: '/bin/sh' }], 'top/etcd is not a regular file'],
    ['a second etcd', [...both, ...both], 'etcd twice'],
    ['a second top directory', [both[0] as Packed, { name: 'other/etcdctl', content: elf(amd64) }], 'etcdctl twice'],
    ['a missing etcdctl', both.slice(0, 1), 'has no etcdctl'],
  ])('a tarball with %s is refused', async (_, entries, answer) => {
    const cache = await temporaryFolder()
    const error = await failure(get(await tarballOf(entries), cache))
    expect(error.answered).toContain(answer)
    expect(await readdir(cache)).toEqual([])
  })

  test.each([
    ['truncated', (whole: Buffer) => whole.subarray(0, whole.length - 40), 'unexpected end of file'],
    ['not compressed', () => Buffer.from('hello'), 'incorrect header check'],
    ['not a tar archive', () => gzipSync(Buffer.alloc(2048, 'x')), 'the file is not a tar archive, or is damaged'],
    [
      'truncated before its compression',
      () => gzipSync(tar(both).subarray(0, 530)),
      'the archive ends in the middle of a file',
    ],
    ['without a valid size', () => withSize(Buffer.from('zzzzzzzzzzz\0')), 'the archive has an invalid file size'],
    [
      'too large',
      () => withSize(Buffer.from('800000000000000200000000', 'hex')),
      'the archive contains a file of 8 GiB or more',
    ],
  ])('a tarball that is %s is refused', async (_, damage, answer) => {
    const path = join(await temporaryFolder(), 'etcd.tar.gz')
    await writeFile(path, damage(release(version)))
    const error = await failure(get({ kind: 'file', path }, await temporaryFolder()))
    expect(error.message).toContain('not a complete release of etcd')
    expect(error.answered).toBe(answer)
  })

  function withSize(field: Buffer): Buffer {
    const archive = tar(both)
    field.copy(archive, 124)
    archive.fill(' ', 148, 156)
    const sum = archive.subarray(0, 512).reduce((all, byte) => all + byte)
    archive.write(`${sum.toString(8).padStart(6, '0')}\0`, 148)
    return gzipSync(archive)
  }

  test('names in pax headers are supported', async () => {
    const record = ' path=top/etcd\n'
    const pax = Buffer.from(`${record.length + 2}${record}`)
    const source = await tarballOf([
      { name: 'PaxHeader', type: 'x', content: pax },
      { name: 'shortened', content: elf(amd64, 'etcd') },
      both[1] as Packed,
    ])
    expect((await get(source, await temporaryFolder())).etcd.sha256).toBe(sha256(elf(amd64, 'etcd')))
  })

  test('the programs in a directory are used directly, and their checksums and compressed copies are cached until a file changes', async () => {
    const folder = await temporaryFolder()
    const cache = await temporaryFolder()
    await writeFile(join(folder, 'etcd'), elf(amd64, 'one'))
    await writeFile(join(folder, 'etcdctl'), elf(amd64, 'ctl'))
    const source = { kind: 'folder' as const, path: folder }
    expect((await get(source, cache)).etcd).toEqual({
      path: join(folder, 'etcd'),
      size: elf(amd64, 'one').length,
      sha256: sha256(elf(amd64, 'one')),
      blake2b: createHash('blake2b512').update(elf(amd64, 'one')).digest('hex'),
      gzip: { path: expect.stringContaining(cache), size: expect.any(Number) },
    })
    await writeFile(join(folder, 'etcd'), elf(amd64, 'another'))
    const { gzip } = (await get(source, cache)).etcd
    expect(gunzipSync(await readFile(gzip?.path ?? ''))).toEqual(Buffer.from(elf(amd64, 'another')))
    expect((await get(source, cache)).etcd.sha256).toBe(sha256(elf(amd64, 'another')))
    await writeFile(join(folder, 'etcdutl'), elf(amd64, 'utl'))
    expect((await get(source, cache)).etcdutl?.sha256).toBe(sha256(elf(amd64, 'utl')))
  })

  test('programs are refused if their version differs from the inventory', async () => {
    const folder = await temporaryFolder()
    for (const name of ['etcd', 'etcdctl']) await writeFile(join(folder, name), elf(amd64, name, '3.7.5'))
    const cache = await temporaryFolder()
    const ofFolder = await failure(get({ kind: 'folder', path: folder }, cache))
    expect(ofFolder.message).toBe(`etcd is not etcd ${version}, the wanted version`)
    const path = join(folder, 'etcd.tar.gz')
    await writeFile(path, release('3.7.5'))
    expect((await failure(get({ kind: 'file', path }, cache))).message).toBe(ofFolder.message)
    expect(await readdir(cache)).toEqual([])
  })

  test('a script instead of a program is refused', async () => {
    const folder = await temporaryFolder()
    await writeFile(join(folder, 'etcd'), '#!/bin/sh\nexec /usr/bin/etcd "$@"\n')
    const error = await failure(get({ kind: 'folder', path: folder }, await temporaryFolder()))
    expect(error.message).toContain('not a 64-bit Linux program')
  })

  test('a path that does not exist is an error in the inventory', async () => {
    const error = await failure(get({ kind: 'file', path: '/nowhere/etcd.tar.gz' }, await temporaryFolder()))
    expect(error.exitCode).toBe(2)
    expect(error.message).toBe('/nowhere/etcd.tar.gz cannot be read')
  })

  test('installed programs are not checked on the controller', async () => {
    const signal = new AbortController().signal
    expect(
      await getBinaries({ source: { kind: 'installed', path: '/usr/bin' }, version, arch: 'amd64', signal }),
    ).toEqual({ kind: 'installed', version, arch: 'amd64', path: '/usr/bin' })
  })
})
