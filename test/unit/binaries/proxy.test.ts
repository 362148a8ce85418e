import { expect, test } from 'vitest'

import { proxyFor } from '#binaries/proxy.ts'

const chosen = (url: string, env: NodeJS.ProcessEnv) => proxyFor(new URL(url), env)

test.each([
  ['https', {}, undefined],
  ['https', { https_proxy: 'a:1', HTTPS_PROXY: 'b:1', http_proxy: 'c:1' }, 'https_proxy'],
  ['https', { https_proxy: '', HTTPS_PROXY: 'b:1', http_proxy: 'c:1' }, 'HTTPS_PROXY'],
  ['https', { HTTP_PROXY: 'c:1', all_proxy: 'd:1' }, 'HTTP_PROXY'],
  ['https', { ALL_PROXY: 'd:1' }, 'ALL_PROXY'],
  ['https', { ALL_PROXY: 'socks4://d:1' }, undefined],
  ['https', { https_proxy: 'a:1', http_proxy: 'not a URL' }, 'https_proxy'],
  ['https', { https_proxy: 'not a URL', NO_PROXY: 'mirror.example' }, undefined],
  ['http', { https_proxy: 'a:1' }, undefined],
  ['http', { http_proxy: 'c:1', HTTP_PROXY: 'e:1' }, 'http_proxy'],
])('%s with %o uses %s', (scheme, env, variable) => {
  expect(chosen(`${scheme}://mirror.example/`, env)?.variable).toBe(variable)
})

test.each([
  ['proxy:3128', 'http://proxy:3128/'],
  [' 10.0.0.1:3128/ ', 'http://10.0.0.1:3128/'],
  ['proxy', 'http://proxy:1080/'],
  ['proxy:80', 'http://proxy/'],
  ['[fd00::1]:3128', 'http://[fd00::1]:3128/'],
  ['ana:p%23ss@proxy:3128', 'http://ana:p%23ss@proxy:3128/'],
  ['HTTPS://proxy', 'https://proxy/'],
  ['socks5h://proxy:1080', 'socks5://proxy:1080'],
  ['socks://proxy:1080/', 'socks5://proxy:1080/'],
])('the proxy "%s" is %s', (value, href) => {
  expect(chosen('https://mirror.example/', { https_proxy: value })?.url.href).toBe(href)
})

test.each([
  'socks4://ana:secret@proxy:1080',
  'http://ana:secret@proxy:port',
  'http://ana:secret%@proxy',
  'http://ana:secret#1@proxy',
  'http://ana:1/secret@proxy',
  'http://',
  'two words',
])('the error for the proxy "%s" names the variable, but not the password', (value) => {
  expect(() => chosen('https://mirror.example/', { HTTPS_PROXY: value })).toThrow(
    expect.objectContaining({
      message: 'the environment variable HTTPS_PROXY is not the URL of an HTTP, HTTPS or SOCKS5 proxy',
      exitCode: 2,
    }),
  )
})

test.each([
  ['127.0.0.1:8080', '', 'direct'],
  ['127.8.9.10', '', 'direct'],
  ['localhost', '', 'direct'],
  ['mirror.localhost', '', 'direct'],
  ['[::1]', '', 'direct'],
  ['[::ffff:127.0.0.1]', '', 'direct'],
  ['127.0.0.1.example', '', 'proxy'],
  ['mirror.example', '*', 'direct'],
  ['mirror.example', 'other, EXAMPLE.', 'direct'],
  ['mirror.example.', 'other mirror.example', 'direct'],
  ['mirror.example', '.mirror.example', 'direct'],
  ['mirror.example', '*.example', 'direct'],
  ['mirror.example', '*.mirror.example', 'proxy'],
  ['mirror.example', 'ror.example,,', 'proxy'],
  ['mirror.example', 'mirror.example:443', 'direct'],
  ['mirror.example:8443', 'mirror.example:443', 'proxy'],
  ['10.1.2.3', '10.1.2.3', 'direct'],
  ['10.1.2.3', '10.1.2.30', 'proxy'],
  ['10.1.2.3', '10.0.0.0/8', 'direct'],
  ['10.1.2.3', '10.1.2.200/24', 'direct'],
  ['10.1.2.3', '10.1.3.0/24,fd00::/8', 'proxy'],
  ['10.1.2.3', '10.1.2.3/33,10.0.0.0/x,/8', 'proxy'],
  ['[fd00::1]', 'fd00:0::1', 'direct'],
  ['[fd00::1]', 'fd00::/8', 'direct'],
  ['[fd00::1]:8443', '[fd00::1]:8443', 'direct'],
  ['[fd00::1]', 'fe80::/10,10.0.0.0/8', 'proxy'],
])('%s with no_proxy="%s": %s', (host, exceptions, way) => {
  const proxy = chosen(`https://${host}/`, { https_proxy: 'proxy:3128', no_proxy: exceptions })
  expect(proxy === undefined ? 'direct' : 'proxy').toBe(way)
})
