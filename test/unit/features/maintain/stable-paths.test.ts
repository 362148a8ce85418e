import { expect, test } from 'vitest'

import { stableProgram } from '#features/maintain/timer/stable-paths.ts'

/** `links` leads from the start of a path to its target. All other paths exist. */
function stored(node: string, script: string, links: Record<string, string> = {}, searchPath = '/usr/bin') {
  const resolve = (path: string): string => {
    const [link, target = ''] = Object.entries(links).find(([each]) => `${path}/`.startsWith(`${each}/`)) ?? []
    return link === undefined ? path : resolve(target + path.slice(link.length))
  }
  return stableProgram({ node, script, searchPath }, resolve)
}

const global = '/usr/local/bin/etcd-deploy'

test.each<[string, string, Record<string, string>]>([
  ['/usr/bin/node', '/usr/bin/node', {}],
  [
    '/brew/Cellar/node@22/22.19.0_1/bin/node',
    '/brew/opt/node@22/bin/node',
    { '/brew/opt/node@22': '/brew/Cellar/node@22/22.19.0_1' },
  ],
  ['/snap/node/10245/bin/node', '/snap/node/current/bin/node', { '/snap/node/current': '/snap/node/10245' }],
  ['/nix/store/a1-nodejs/bin/node', '/usr/bin/node', { '/usr/bin/node': '/nix/store/a1-nodejs/bin/node' }],
  [
    '/opt/node-v24.1.0-linux-x64/bin/node',
    '/usr/bin/node',
    { '/usr/bin/node': '/opt/node-v24.1.0-linux-x64/bin/node' },
  ],
])('%s is stored as %s', (node, stable, links) => {
  expect(stored(node, global, links)).toMatchObject({ words: [stable, global], warnings: [] })
})

test.each([
  '/home/a/.nvm/versions/node/v24.1.0/bin/node',
  '/home/a/.volta/tools/image/node/24.1.0/bin/node',
  '/home/a/.asdf/installs/nodejs/24.1.0/bin/node',
  '/home/a/.local/share/mise/installs/node/24.1.0/bin/node',
])('%s is stored with a warning, even if a link leads to it', (node) => {
  const warnings = [expect.stringContaining(`${node}, which belongs to one version`)]
  expect(stored(node, global, { '/usr/bin/node': node })).toMatchObject({ words: [node, global], warnings })
})

test('a link to another version of Node.js is not used', () => {
  const node = '/brew/Cellar/node/22.19.0/bin/node'
  const program = stored(node, global, { '/brew/opt/node': '/brew/Cellar/node/24.1.0' })
  expect(program).toMatchObject({ words: [node, global], warnings: [expect.stringContaining(node)] })
})

test("fnm's link for one shell is resolved, also in PATH", () => {
  const [shell, version] = ['/run/user/1000/fnm_multishells/31_175', '/home/a/.fnm/node-versions/v24.1.0/installation']
  const program = stored(`${version}/bin/node`, `${shell}/bin/etcd-deploy`, { [shell]: version }, `${shell}/bin:/bin`)
  expect(program.words).toEqual([`${version}/bin/node`, `${version}/bin/etcd-deploy`])
  expect(program.searchPath).toBe(`${version}/bin:/bin`)
})

test('the cache of npx gets a warning', () => {
  const { warnings } = stored('/usr/bin/node', '/home/a/.npm/_npx/5f3a/node_modules/.bin/etcd-deploy')
  expect(warnings).toEqual([expect.stringContaining('is in a cache')])
})

test("pnpm's directory of one version is replaced by its link", () => {
  const [link, real] = [
    '/site/node_modules/etcd-deploy',
    '/site/node_modules/.pnpm/etcd-deploy@1.1.0/node_modules/etcd-deploy',
  ]
  const { words } = stored('/usr/bin/node', `${real}/bin/etcd-deploy.js`, { [link]: real })
  expect(words).toEqual(['/usr/bin/node', `${link}/bin/etcd-deploy.js`])
})

test("a tarball is started by the user's link to its launcher, and a system package directly", () => {
  const from = (home: string) =>
    stored(`${home}/node/bin/node`, `${home}/bin/etcd-deploy.js`, { '/usr/bin/etcd-deploy': `${home}/bin/etcd-deploy` })
  expect(from('/opt/etcd-deploy-1.1.0-linux-x64')).toMatchObject({ words: ['/usr/bin/etcd-deploy'], warnings: [] })
  expect(from('/usr/lib/etcd-deploy').words).toHaveLength(2)
})
