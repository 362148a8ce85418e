import { execFileSync } from 'node:child_process'
import { chmodSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

import { beforeEach, describe, expect, test, vi } from 'vitest'

import { DeployError, exitCode } from '#base/errors.ts'
import { createPki, openPki } from '#pki/open.ts'
import { openssl, temporaryFolder } from '../../unit/pki/openssl.ts'
import { leafRequest, notBefore } from '../../unit/pki/samples.ts'

const tls = { key: 'ecdsa-p256', subject: {}, caYears: 10, leafDays: 365 } as const

let dir: string
beforeEach(() => {
  dir = join(temporaryFolder(), 'pki')
})

const create = () => createPki(dir, 'prod', tls, notBefore)
const reopen = async () => {
  const store = await openPki(dir, 'prod')
  if (!store) throw new Error('there is no store')
  return store
}

describe('a new store', () => {
  test('is readable only by its owner and ignored by Git', async () => {
    await create().then((store) => store.issue([{ ...leafRequest(), name: 'node1' }]))
    for (const path of ['', ...readdirSync(dir, { recursive: true, encoding: 'utf8' })]) {
      const seen = statSync(join(dir, path))
      expect([path, seen.mode & 0o777]).toEqual([path, seen.isDirectory() ? 0o700 : 0o600])
    }
    const repository = join(dir, '..')
    execFileSync('git', ['init', '-q'], { cwd: repository })
    expect(execFileSync('git', ['status', '--porcelain'], { cwd: repository, encoding: 'utf8' })).toBe('')
  })

  test('contains an empty CRL of its CA, which stays the same', async () => {
    const store = await create()
    const again = await reopen()
    expect(again.crl()).toEqual(store.crl())
    const ca = join(dir, 'prod/1/ca.crt')
    const text = openssl('crl', '-inform', 'der', '-in', join(dir, 'prod/1/crl.der'), '-noout', '-text', '-CAfile', ca)
    expect(text).toContain('No Revoked Certificates')
  })
})

describe('an unsafe directory is refused', () => {
  const refusal = async () => {
    const error: unknown = await openPki(dir, 'prod').then(
      () => undefined,
      (problem: unknown) => problem,
    )
    expect(error).toBeInstanceOf(DeployError)
    const { message, next, exitCode: code } = error as DeployError
    expect(code).toBe(exitCode.refused)
    return { message, next }
  }

  test.each([
    ['the directory is', ''],
    ['a key is', 'prod/1/ca.key'],
  ])('if %s open to other users', async (_, path) => {
    await create()
    chmodSync(join(dir, path), path ? 0o640 : 0o755)
    const { message, next } = await refusal()
    expect(message).toContain(`${join(dir, path)} is open to other users (mode ${path ? '0640' : '0755'})`)
    expect(next).toEqual([`chmod -R go-rwx ${dir}`])
    execFileSync('sh', ['-c', next[0] ?? ''])
    expect(await openPki(dir, 'prod')).toBeDefined()
  })

  test('if it belongs to another user', async ({ onTestFinished }) => {
    await create()
    const getuid = vi.spyOn(process as Required<typeof process>, 'getuid').mockReturnValue(12345)
    onTestFinished(() => getuid.mockRestore())
    const { message, next } = await refusal()
    expect(message).toContain(`belongs to user ID ${statSync(dir).uid}, but etcd-deploy runs as 12345`)
    expect(next).toEqual([`sudo chown -R 12345 ${dir}`])
  })
})
