import { expect, test } from 'vitest'

import { hostKeyRefusal } from '#host/known-hosts/host-key-refusal.ts'

test.each([
  [['/dev/null', '/etc/ssh/ssh_known_hosts'], true],
  [[], true],
  [['/home/a/.ssh/known_hosts', '/dev/null'], false],
])('with the files %j, the advice for an unknown key names ssh.knownHosts: %s', (files, isNamed) => {
  const shown = { node: 'a', host: 'a', port: 22, name: 'a', key: Buffer.alloc(8), files }
  expect(hostKeyRefusal({ kind: 'unknown' }, shown).next.join().includes('ssh.knownHosts')).toBe(isNamed)
})
