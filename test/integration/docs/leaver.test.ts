import { randomBytes, sign } from 'node:crypto'
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { expect, onTestFinished, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { storedTokenKey } from '#features/auth/stored.ts'
import { generatedPassphrase } from '#features/state/format/generated-passphrase.ts'
import type { Inventory } from '#inventory/define.ts'
import { bundleOf } from '#pki/certificate.ts'
import { openPki } from '#pki/open.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { ed25519Pair } from '../../instruments/ed25519-pair.ts'
import type { Tls } from '../../instruments/grpc.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { run } from '../../lab/process.ts'
import { leafRequest } from '../../unit/pki/samples.ts'
import { putByCertificate, putByToken, fetchToken } from '../auth/clients.ts'
import { copyPrograms, installOn, startS3 } from '../support/copy-programs.ts'
import { expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { agreed, follow } from './follow.ts'
import { readerAt } from './reader.ts'
import { isAboutLeaver } from './shared-state.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const [old, next] = [newSecrets(), newSecrets()]

test(
  'after the steps of the manual, nothing that the leaver has kept opens anything',
  { timeout: 700_000 },
  async ({ skip }) => {
    const programs = await copyPrograms()
    if ('reason' in programs) return skip(programs.reason)
    await labReset([...hosts, 'node4'])
    await Promise.all(hosts.map((host) => installOn(host, programs.folder)))
    const s3 = await startS3('node4', programs.minio, { id: 'backups', secret: old.s3 })
    const site = await newSite({ nodes: hosts, cluster: 'prod', ...protections(`s3:${s3}/etcd/first`, ['app', 'ben']) })
    onTestFinished(async () => {
      site.remove()
      await labReset([...hosts, 'node4'])
    })
    const reader = readerAt(site)
    reader.moveIn()
    const resticPath = join(programs.folder, 'usr/bin/restic')
    symlinkSync(resticPath, join(reader.bin, 'restic'))
    const restic = (folder: string, repository: string, ...args: string[]) =>
      run(resticPath, ['--no-cache', `--repo=s3:${s3}/etcd/${repository}`, '--password-file=restic', ...args], {
        cwd: folder,
        env: { AWS_SHARED_CREDENTIALS_FILE: 's3' },
      })
    const write = (secrets: Partial<Secrets>, { folder }: Site = site): void => {
      for (const [name, value] of Object.entries(secrets)) {
        const text =
          name === 's3' ? `[default]\naws_access_key_id = backups\naws_secret_access_key = ${value}\n` : value
        writeFileSync(join(folder, name), text, { mode: 0o600 })
      }
    }
    write(old)
    await expectDone(restic(site.folder, 'first', 'init'))
    await expectDone(site.run('up --yes'))
    await expectDone(reader.type('etcd-deploy certs issue ben --out ben'))
    await expectDone(site.run('backup now'))

    // Ben keeps a copy of the whole directory, and has his own SSH key.
    const sshKey = ed25519Pair('ben@example.com')
    for (const host of hosts) await hostOutput(host, 'cat >>/home/deploy/.ssh/authorized_keys', `\n${sshKey.public}\n`)
    const ben = await newSite({ ...site.inventory, nodes: hosts, from: site })
    onTestFinished(() => ben.remove())
    writeFileSync(join(ben.folder, 'id'), sshKey.private, { mode: 0o600 })
    const withLabKey = ben.inventory.ssh ?? {}
    ben.edit({ ssh: { ...withLabKey, key: join(ben.folder, 'id') } })
    const kept = await storeOf(ben, old.ca)
    const tokenKey = storedTokenKey.read(kept)?.pem ?? expect.fail('no token key')
    const notBefore = new Date(Date.now() - 3_600_000)
    const forge = async (): Promise<StoredLeaf[]> => {
      // In a second copy, because the state of the first must stay that of the hosts.
      const copy = await newSite({ ...ben.inventory, nodes: hosts, from: ben })
      onTestFinished(() => copy.remove())
      return (await storeOf(copy, old.ca)).issue([
        { ...leafRequest({ kind: 'client', cn: 'root', notBefore }), name: 'forged' },
      ])
    }
    const certificates = [...kept.issued.map((leaf) => kept.load(leaf)), ...(await forge())]

    const client = { user: 'app', password: old.app, tls: tlsOf(kept, kept.leaf('app', 'client')) }
    /** What lets Ben in. He tries passwords and tokens with the client's present certificate, as if he had got that too. */
    async function openings(): Promise<string[]> {
      const opened = new Set<string>()
      const { tls } = client
      for (const host of hosts) {
        for (const leaf of certificates) {
          const answer = await putByCertificate(host, { ...tlsOf(kept, leaf), ca: tls.ca }, '/app/ben')
          // Such a refusal comes from etcd, after it has accepted the certificate.
          if (/^ok$|etcdserver:/.test(answer)) opened.add(`certificate ${leaf.name}`)
        }
        for (const user of ['root', 'app'] as const)
          if (await fetchToken(host, tls, user, old[user])) opened.add(`password ${user}`)
        const token = asRoot(await fetchToken(host, tls, client.user, client.password), tokenKey)
        if ((await putByToken(host, tls, token, '/ben')) === 'ok') opened.add('token key')
        if ((await ben.run(['exec', '--on', host, '--', 'true'])).code === 0) opened.add('SSH key')
      }
      return [...opened]
    }
    expect(await openings()).toEqual(
      expect.arrayContaining([
        ...['admin', 'ben', 'app', 'forged'].map((name) => `certificate ${name}`),
        'password root',
        'password app',
        'token key',
        'SSH key',
      ]),
    )
    expect((await restic(ben.folder, 'first', 'ls', 'latest')).code).toBe(0)

    const stopClient = keepWriting(client)
    onTestFinished(async () => void (await stopClient()))
    const loadFiles = (): void => {
      const read = (name: string): string => readFileSync(join(site.pki, 'prod/clients/app', name), 'utf8')
      client.tls = { ca: read('ca.crt'), cert: read('app.crt'), key: read('app.key') }
    }
    let oldCopies = ''
    await follow('docs/shared-state.md', reader, {
      takes: isAboutLeaver,
      names: [['https://s3.example.com/etcd-2', `${s3}/etcd/second`]],
      steps: {
        'etcd-deploy state passphrase': {
          answers: [next.shared, next.shared],
          after: () => write({ shared: next.shared }),
        },
        'etcd-deploy certs revoke ben': agreed,
        'restic init --repo s3:https://s3.example.com/etcd-2': {
          before: async () => {
            await hostOutput('node4', 'systemctl stop s3')
            await startS3('node4', programs.minio, { id: 'backups', secret: next.s3 })
            oldCopies = await hostOutput('node4', 'ls /srv/s3/etcd/first/snapshots')
            write({ s3: next.s3, restic: next.restic })
          },
          typed: (command) => `AWS_SHARED_CREDENTIALS_FILE=s3 RESTIC_PASSWORD_FILE=restic ${command}`,
        },
        'etcd-deploy up': [
          {
            ...agreed,
            before: () => {
              write({ root: next.root, app2: next.app2 })
              site.edit(protections(`s3:${s3}/etcd/second`, ['app', 'app2']))
            },
            // The rest of "Change a password".
            after: async () => {
              Object.assign(client, { user: 'app2', password: next.app2 })
              site.edit(protections(`s3:${s3}/etcd/second`, ['app2']))
              await expectDone(site.run('up --yes'))
            },
          },
        ],
        'etcd-deploy rotate-certs --ca --old-passphrase prompt': {
          ...agreed,
          before: () => write({ ca: next.ca }),
          answers: [old.ca],
          after: loadFiles,
        },
        'etcd-deploy rotate-certs --ca --continue': [{ after: loadFiles }, { after: loadFiles }],
        'etcd-deploy auth rotate-key': agreed,
        'etcd-deploy auth enable': agreed,
      },
    })
    expect(await stopClient()).toEqual({ writes: expect.toSatisfy((count: number) => count > 20), failures: [] })

    expect(await openings()).toEqual([])
    expect((await storeOf(site, next.ca)).leaf('ben', 'client')).toBeUndefined()

    // Even with an SSH login, a new pki/ or access to the store, his passphrases and passwords open nothing.
    ben.edit({ ssh: withLabKey })
    expect((await ben.run('state fetch')).stdout).toContain('"passphrase-wrong"')
    await expect((await storeOf(site, old.ca)).proveKey()).rejects.toMatchObject({ code: 'passphrase-wrong' })
    expect((await restic(ben.folder, 'second', 'snapshots')).stderr).toMatch(/signature|denied/i)
    write({ s3: next.s3 }, ben)
    expect((await restic(ben.folder, 'second', 'snapshots')).stderr).toContain('wrong password')
    expect(await hostOutput('node4', 'ls /srv/s3/etcd/first/snapshots')).toBe(oldCopies)
    expect((await restic(site.folder, 'second', 'snapshots')).stdout).toMatch(/\.db\b/)

    // A colleague gets the new CA keys with the new passphrases.
    write({ shared: next.shared }, ben)
    await expectDone(ben.run('state fetch --yes'))
    await (await storeOf(ben, next.ca)).proveKey()
  },
)

type Secrets = Record<'shared' | 'ca' | 'root' | 'app' | 'app2' | 's3' | 'restic', string>

function newSecrets(): Secrets {
  const shared = generatedPassphrase().reveal()
  return { shared, ca: word(), root: word(), app: word(), app2: word(), s3: word(), restic: word() }
}

function word(): string {
  return randomBytes(12).toString('hex')
}

/** Every secret that an inventory can have, each in the file of its name. */
function protections(repository: string, users: readonly string[]): Omit<Partial<Inventory>, 'nodes'> {
  const restic = ['restic', `--repo=${repository}`, '--password-file={secrets}/restic', 'backup', '{file}']
  const userOf = (name: string) => (name === 'ben' ? { roles: ['root'] } : { roles: ['app'], password: { file: name } })
  return {
    state: { passphrase: { file: 'shared' } },
    tls: { pki: { passphrase: { file: 'ca' } }, clients: { app: { cn: false } } },
    auth: {
      root: { password: { file: 'root' } },
      roles: { app: { readWrite: ['/app/'] } },
      users: Object.fromEntries(users.map((name) => [name, userOf(name)])),
    },
    backup: {
      copyWith: ['env', 'AWS_SHARED_CREDENTIALS_FILE={secrets}/s3', ...restic],
      secrets: { s3: { file: 's3' }, restic: { file: 'restic' } },
    },
  }
}

async function storeOf({ pki }: Site, passphrase: string): Promise<PkiStore> {
  return (await openPki(pki, 'prod', async () => new Secret(passphrase))) ?? expect.fail('no pki/')
}

function tlsOf(store: PkiStore, leaf: StoredLeaf | undefined): Tls {
  if (leaf === undefined) throw new Error('no certificate')
  return { ca: bundleOf(store.clientTrust()), cert: leaf.certificate.pem, key: leaf.key.reveal() }
}

/** Turns a valid token into one of root, signed with this key. */
function asRoot(token: string | undefined, key: string): string {
  const [header, claims = ''] = (token ?? expect.fail('the client cannot log in')).split('.')
  const root = { ...(JSON.parse(Buffer.from(claims, 'base64url').toString()) as object), username: 'root' }
  const signed = `${header}.${Buffer.from(JSON.stringify(root)).toString('base64url')}`
  return `${signed}.${sign('sha256', Buffer.from(signed), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`
}

/** Writes once a second. Like a real client, it logs in again and tries each member twice before a write has failed. */
function keepWriting(client: { user: string; password: string; tls: Tls }) {
  const stop = new AbortController()
  let token: string | undefined
  const writeAt = async (host: NodeName): Promise<string> => {
    if (token !== undefined && (await putByToken(host, client.tls, token, '/app/a')) === 'ok') return 'ok'
    token = await fetchToken(host, client.tls, client.user, client.password)
    return putByToken(host, client.tls, token, '/app/a')
  }
  const done = (async () => {
    const result = { writes: 0, failures: [] as string[] }
    while (!stop.signal.aborted) {
      let answer = ''
      for (const host of [...hosts, ...hosts]) if (answer !== 'ok') answer = await writeAt(host).catch(String)
      if (answer === 'ok') result.writes++
      else result.failures.push(answer)
      await sleep(1000)
    }
    return result
  })()
  return () => {
    stop.abort()
    return done
  }
}
