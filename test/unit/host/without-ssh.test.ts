import { expect, test } from 'vitest'

import { findSettingFor } from '#host/ssh-config/without-ssh.ts'

test.each([
  ['Host web1\n  HostName 192.0.2.7', 'HostName'],
  ['Host db "WEB?"\r\n\thostname=192.0.2.7\r\n', 'hostname'],
  ['ProxyJump gate\nHost other\n  Port 2', 'ProxyJump'],
  ['Host other\n  Port 2\nHost *\n  ProxyCommand nc %h %p', 'ProxyCommand'],
  ['Host other\nMatch exec true\n  Port 2', 'Port'],
  ['Include config.d/*', 'Include'],
  ['Host github.com # not web1\n  HostName ssh.github.com\n  Include more', undefined],
  ['Host * !web1\n  ProxyJump gate', undefined],
  ['Host *\n  StrictHostKeyChecking no\n  # HostName old', undefined],
  ['Host web1\n  User overridden', undefined],
  ['Host *\n  Port 22\r\n', undefined],
  ['', undefined],
])('in %j, the setting that may apply to web1 is %s', (text, keyword) => {
  expect(findSettingFor(text, { host: 'web1', port: 22, defaulted: ['port', 'jump', 'config'] })?.keyword).toBe(keyword)
})
