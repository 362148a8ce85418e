import { homedir, type userInfo } from 'node:os'

import { expect, test, vi } from 'vitest'

import { ownUser } from '#base/own-user.ts'

vi.mock('node:os', async (original) => ({
  ...(await original<object>()),
  userInfo: (): ReturnType<typeof userInfo> => {
    throw new Error('A system error occurred: uv_os_get_passwd returned ENOENT (no such file or directory)')
  },
}))

test('a user ID without a name, as in many containers, is no error', () => {
  vi.stubEnv('USER', undefined)
  const uid = process.getuid?.()
  expect(ownUser()).toEqual({ username: String(uid), uid, homedir: homedir() })
})
