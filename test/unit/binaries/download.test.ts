import { readFile } from 'node:fs/promises'
import { join } from 'node:path'

import { describe, expect, onTestFinished, test } from 'vitest'

import { openWeb, type Web } from '#binaries/download.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { failure } from './failure.ts'
import { closedServer, release, serve, serveFiles, sha256, temporaryFolder } from './fakes.ts'

const tarball = release(usualRelease)

async function web(): Promise<Web> {
  const opened = await openWeb(new AbortController().signal)
  onTestFinished(() => opened.close())
  return opened
}

async function save(url: string) {
  const path = join(await temporaryFolder(), 'file')
  const saved = await (await web()).save(url, path, () => {})
  return { ...saved, content: await readFile(path) }
}

describe('download', () => {
  test('a file is saved, and its checksum is returned', async () => {
    const { origin } = await serveFiles({ '/a.tar.gz': tarball })
    expect(await save(`${origin}/a.tar.gz`)).toEqual({
      sha256: sha256(tarball),
      size: tarball.length,
      content: tarball,
    })
  })

  test('redirects are followed, relative ones too', async () => {
    const { origin, asked } = await serve((request, response) => {
      if (request.url === '/a') response.writeHead(302, { location: '/b?signature=abc' }).end('moved')
      else response.end(tarball)
    })
    expect((await save(`${origin}/a`)).content).toEqual(tarball)
    expect(asked).toEqual(['/a', '/b?signature=abc'])
  })

  test('endless redirects lead to an error', async () => {
    const { origin, asked } = await serve((_, response) => response.writeHead(302, { location: '/a' }).end())
    expect((await failure(save(`${origin}/a`))).answered).toContain('more than 5 redirects')
    expect(asked).toHaveLength(6)
  })

  test('the error for status 404 names the missing file', async () => {
    const { origin } = await serveFiles({})
    const error = await failure(save(`${origin}/etcd.tar.gz?token=secret`))
    expect(error.message).toBe('etcd.tar.gz could not be downloaded: there is no such file')
    expect(error.tried).toBe(`GET ${origin}/etcd.tar.gz?…`)
    expect(error.answered).toBe('status 404\nNot Found')
    expect(error.next.join()).toContain('version')
  })

  test('a web page instead of the file is recognised', async () => {
    const { origin } = await serve((_, response) =>
      response.writeHead(200, { 'content-type': 'text/html' }).end('<!DOCTYPE html><title>Please log in</title>'),
    )
    const error = await failure(save(`${origin}/etcd.tar.gz`))
    expect(error.message).toContain('the answer is not a gzip archive')
    expect(error.answered).toBe('status 200, text/html\n<!DOCTYPE html><title>Please log in</title>')
  })

  test('an incomplete download is an error', async () => {
    const { origin } = await serve((_, response) => {
      response.writeHead(200, { 'content-length': tarball.length })
      response.write(tarball.subarray(0, 100), () => response.destroy())
    })
    expect((await failure(save(`${origin}/etcd.tar.gz`))).message).toBe('etcd.tar.gz could not be downloaded')
  })

  test('the error for a refused connection shows the URL without the login, and the next steps', async () => {
    const closed = await closedServer()
    const error = await failure(save(`http://ana:pass@${closed}/etcd.tar.gz`))
    expect(error.tried).toBe(`GET http://${closed}/etcd.tar.gz`)
    expect(error.answered).toContain('ECONNREFUSED')
    expect(error.next.join()).toContain('HTTPS_PROXY')
  })

  test('the login in a URL is sent to the server', async () => {
    let seen: string | undefined
    const { origin } = await serve((request, response) => {
      seen = request.headers.authorization
      response.end(tarball)
    })
    await save(origin.replace('http://', 'http://ana:p%40ss@'))
    expect(seen).toBe(`Basic ${Buffer.from('ana:p@ss').toString('base64')}`)
  })

  test('an endless text is cut off', async () => {
    const { origin } = await serve((_, response) => void response.write(Buffer.alloc(4 * 2 ** 20, 'a')))
    const text = await (await web()).text(`${origin}/sums`, { absenceIsFine: false })
    expect(text?.length).toBeLessThan(2 * 2 ** 20)
  })

  test('a missing text is an error unless `absenceIsFine` is set', async () => {
    const { origin } = await serveFiles({ '/sums': 'abc' })
    const opened = await web()
    expect(await opened.text(`${origin}/sums`, { absenceIsFine: true })).toBe('abc')
    expect(await opened.text(`${origin}/none`, { absenceIsFine: true })).toBeUndefined()
    await failure(opened.text(`${origin}/none`, { absenceIsFine: false }))
  })
})
