import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'

import { expect, onTestFinished, test, vi } from 'vitest'

import { offeredState } from '#editing/offer-state.ts'
import { meaningDigest } from '#features/state/inventory.ts'
import { newestCopy } from '#features/state/takeover/copies.ts'
import { clusterFromValues } from '#features/state/takeover/resolved.ts'
import { missingSecretsAndFiles } from '#features/state/takeover/settle.ts'
import { temporaryFolder } from '../../pki/openssl.ts'
import { hostNames, inventory, quickVault, twoControllers, value } from './controllers.ts'

test('the meaning of an inventory leaves out what belongs to one controller', () => {
  const meaning = (more: object): string => meaningDigest({ ...inventory, value: { ...value, ...more } })
  const own = {
    ssh: { user: 'ben' },
    binaries: { file: 'etcd.tar.gz' },
    tls: { pki: { dir: '~/pki' } },
    state: { passphrase: 'prompt' },
  }
  expect(meaning(own)).toBe(meaning({}))
  expect(meaning({ auth: { root: { password: 'prompt' } } })).toBe(
    meaning({ auth: { root: { password: { env: 'ROOT' } } } }),
  )
  expect(meaning({ settings: { 'log-level': 'warn' } })).not.toBe(meaning({}))
})

test('inventories with state are equal if they mean the same, so that commands can verify their edits', () => {
  const [one, other] = [value, { ...value, tls: { mode: 'mutual' } }].map((raw) =>
    clusterFromValues(raw, '/etc/inventory.ts'),
  )
  expect(isDeepStrictEqual(one, other) && JSON.stringify(one) === JSON.stringify(other)).toBe(true)
})

test('a new controller learns which secrets and files it lacks', () => {
  const folder = folderWith({ present: 'secret' })
  const raw = {
    ...value,
    state: { passphrase: { file: 'present' } },
    ssh: { key: 'ops_key', sudo: { password: { env: 'UNSET_SUDO_PASSWORD' } } },
    tls: { signer: { ca: 'company.crt', signWith: ['./sign.sh', '{request}', '{certificate}', '{use}'] } },
  }
  const needs = ['UNSET_SUDO_PASSWORD', 'ops_key', 'company.crt', 'sign.sh']
  expect(missingSecretsAndFiles(clusterFromValues(raw, join(folder, 'inventory.ts')))).toEqual(
    needs.map((each) => expect.stringContaining(each)),
  )
})

test('init and adopt take the source of the passphrase from a flag or an answer, and never repeat a wrong one', async () => {
  const printed: string[] = []
  const answers = ['my secret', 'y']
  const ask = { text: async () => answers.shift() ?? '' }
  const offered = (options: { state?: string }) => offeredState(options, ask, (line) => void printed.push(line))
  expect(await offered({})).toEqual({ state: value.state })
  expect(await offered({})).toEqual({})
  expect(await offered({ state: 'file:secret' })).toEqual({ state: { passphrase: { file: 'secret' } } })
  await expect(offered({ state: 'my secret' })).rejects.toThrow(
    /^--state takes yes, no, or the source of the passphrase: [^y]*$/,
  )
  expect(printed).toEqual([expect.not.stringContaining('my secret')])
})

test('among off-site copies the highest serial wins, and a newer copy that does not open needs a yes', async () => {
  vi.setSystemTime('2026-11-21T05:00:00Z')
  onTestFinished(() => void vi.useRealTimers())
  const { ana } = await twoControllers()
  const older = await ana.change(() => ana.issue('one'))
  const newer = await ana.change(() => ana.issue('two'))
  const locked = await ana.connect().store(hostNames, inventory, await quickVault('two').newKey())
  const name = (day: number): string => `prod-2026-11-${day}T06-00-00Z-node1.state.age`
  const newest = (files: Record<string, Buffer>, isConfirmed = false) =>
    newestCopy(
      { options: {}, vault: quickVault(), ask: { confirm: async () => isConfirmed } as never, emit: () => {} },
      folderWith({ ...files, 'prod-2026-11-20T06-00-00Z-node1.db': '' }),
    )
  const files = { [name(20)]: locked.sealed, [name(21)]: newer.sealed, [name(22)]: older.sealed }
  expect((await newest(files)).id).toBe(newer.id)
  await expect(newest({ ...files, [name(23)]: locked.sealed })).rejects.toThrow('the newest copies do not open')
  expect((await newest({ ...files, [name(23)]: locked.sealed }, true)).id).toBe(newer.id)
  await expect(newest({ [name(23)]: locked.sealed })).rejects.toMatchObject({ code: 'passphrase-wrong' })
  await expect(newest({ ...files, [`test-${name(20)}`]: older.sealed })).rejects.toThrow('has the states of')
  await expect(newest({})).rejects.toMatchObject({ code: 'state-missing' })
})

test('the user chooses if the copies show two clusters that served at the same time', async () => {
  const { ana } = await twoControllers()
  const production = await ana.change(() => ana.issue('one'))
  // The restore of a drill continues the state of production.
  const drill = await ana.change(() => ana.issue('two'))
  const copy = (day: number, clusterId: string, state: Buffer): Record<string, string | Buffer> => {
    const name = `prod-2026-11-${day}T06-00-00Z-node1`
    return {
      [`${name}.db`]: '',
      [`${name}.info`]: `revision=5\ncluster_id=${clusterId}\n`,
      [`${name}.state.age`]: state,
    }
  }
  const newest = (files: Record<string, string | Buffer>, clusterId?: string) =>
    newestCopy(
      { options: {}, vault: quickVault(), ask: { confirm: async () => true } as never, emit: () => {} },
      folderWith(files),
      clusterId,
    )
  const restored = { ...copy(20, 'aaaa', production.sealed), ...copy(21, 'bbbb', drill.sealed) }
  // After an ordinary restore, even the older data gets the newer state, which has all revocations.
  expect([(await newest(restored)).id, (await newest(restored, 'aaaa')).id]).toEqual([drill.id, drill.id])

  const laterBackup = copy(22, 'aaaa', production.sealed)
  const fromS = Date.parse('2026-11-21T07:00:00Z') / 1000
  const laterJournal = { [`prod-aaaa-5-9-${fromS}-${fromS + 3600}-0123456789abcdef-node1.journal.gz`]: '' }
  for (const later of [laterBackup, laterJournal])
    await expect(newest({ ...restored, ...later })).rejects.toMatchObject({
      code: 'clusters-overlap',
      next: ['aaaa', 'bbbb'].map((id) => expect.stringContaining(`--cluster-id ${id}`)),
    })
  expect((await newest({ ...restored, ...laterBackup }, 'AAAA')).id).toBe(production.id)
  await expect(newest(restored, 'cccc')).rejects.toMatchObject({ exitCode: 2 })
})

function folderWith(files: Record<string, string | Buffer>): string {
  const folder = temporaryFolder()
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), content)
  }
  return folder
}
