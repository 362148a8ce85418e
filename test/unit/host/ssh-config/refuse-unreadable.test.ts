import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test } from 'vitest'

import { refuseUnreadableConfig } from '#host/ssh-config/refuse-unreadable.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ssh-config-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

const text = '# hosts\nHost web\n  User ana\n'

test.each([
  ['line ends of old Macintosh programs', Buffer.from(text.replaceAll('\n', '\r')), /\(CR\)/],
  ['UTF-16 with a mark', Buffer.from(`\uFEFF${text}`, 'utf16le'), /UTF-16/],
  ['UTF-16 without one', Buffer.from(text, 'utf16le'), /UTF-16/],
])('refuses %s', async (_, bytes, expected) => {
  const file = join(folder, 'config')
  writeFileSync(file, bytes)
  await expect(refuseUnreadableConfig(file)).rejects.toThrow(expected)
})

test.each([text, text.replaceAll('\n', '\r\n'), ''])('accepts %j', async (content) => {
  const file = join(folder, 'config')
  writeFileSync(file, content)
  await expect(refuseUnreadableConfig(file)).resolves.toBeUndefined()
  await expect(refuseUnreadableConfig(join(folder, 'missing'))).resolves.toBeUndefined()
})
