import { createHash, createPrivateKey, X509Certificate } from 'node:crypto'
import { basename } from 'node:path'

import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'

import { Secret } from '#base/secret.ts'
import { layoutOf } from '#deployed/layout.ts'
import { deployedUnit } from '#deployed/service/deployed-unit.ts'
import { thisWriter, writerOf } from '#deployed/service/written-by.ts'
import { isTextOf, localOperationText, operationText, parseOperation } from '#engine/operation.ts'
import { readKeysHash, snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { readAdopted } from '#features/adoption/adopted.ts'
import { storedState, storedTokenKey } from '#features/auth/stored.ts'
import { readRecording } from '#features/diagnose/recording-file.ts'
import { historyPath } from '#features/history/entry.ts'
import { mergeHistories } from '#features/history/merge.ts'
import { journalInFiles } from '#features/journal/read/in-files.ts'
import { UndoFile } from '#features/keys/restore/undo-file.ts'
import type { BackupJson } from '#features/past/backups/backup-model.ts'
import { backupOf, FieldLines } from '#features/past/backups/parse-backups.ts'
import { restorationOf } from '#features/recovery/restore/recorded.ts'
import { digestsOf } from '#features/state/files.ts'
import { openSealed } from '#features/state/format/stored.ts'
import { LocalCopy } from '#features/state/local/copy.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { isHashOf } from '#login/password-hash.ts'
import { passwordsByUser, readPasswordReplacement } from '#login/password-history.ts'
import { pkiVersion } from '#migrations/pki-state.ts'
import { notesPath, parseNotes } from '#observe/clients/notes.ts'
import { parseBootstrapMarker } from '#observe/parse/files.ts'
import { parseHostRecord } from '#observe/parse/host-record.ts'
import { readCertificates, type Certificate } from '#pki/certificate.ts'
import { newestState } from '#pki/folder.ts'
import { readCrl } from '#pki/revocation/read-crl.ts'
import { loadAnswer, loadKey, loadRequest } from '#pki/signer/pending.ts'
import { stateText } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { appliedCluster, describeSame } from '#session/applied.ts'
import { knownOperation } from '#session/operation/registry.ts'
import { openState, type StoredState } from '#state/state.ts'
import { Fixture } from '../../stored-data/unpack.ts'
import { adopters, clusterName, passwords, statePassphrase, writers } from '../../stored-data/writers.ts'
import { resolved } from '../inventory/samples.ts'
import { cluster as sampleCluster, host as sampleHost } from '../observe/samples.ts'

// What today's code reads is compared with the raw file, with what the release has printed about it, or with what
// test/stored-data/write-fixtures.ts has put into the cluster.

/** The output of `certs list --json`. */
interface PrintedCertificates {
  time: string
  revision: number
  ca: { issues: number; trusted: number[] }
  revocationList: { nextUpdate: string }
  certificates: { state: string; pki: { serial: string; daysLeft: number } | null }[]
}

describe.each(writers)('the stores of $name', ({ name, stores }) => {
  const pki = `controller/pki/${clusterName}`
  const localRecord = `controller/.etcd-deploy/${clusterName}.operation.json`
  let fixture: Fixture
  let printed: PrintedCertificates
  let cluster: Cluster
  let state: StoredState
  let store: PkiStore

  beforeAll(async () => {
    fixture = await Fixture.unpack(name)
    printed = JSON.parse(fixture.text('printed/certs list.json')) as PrintedCertificates
    // Stop the clock at the time of the fixture, so that its certificates never expire.
    vi.setSystemTime(printed.time)
    const folder = fixture.path('controller')
    cluster = resolved(fixture.json('inventory.json'), { folder, file: `${folder}/inventory.ts` })
    state = openState(cluster)
    store = (await state.openPki()) ?? expect.fail('no pki/')
  })
  afterAll(() => void vi.useRealTimers())

  test('the index of pki/ loses nothing, and is written in the present version', async () => {
    const index = (await newestState(cluster.pki.dir, clusterName)) ?? expect.fail()
    const stored = fixture.json(`${pki}/${printed.revision}/cluster.json`)
    expect(JSON.parse(stateText(index))).toEqual({ ...stored, version: pkiVersion })
    expect([store.generation, store.trusted]).toEqual([printed.ca.issues, printed.ca.trusted])
  })

  test('pki/ has the certificates and revocations that the release has listed, and their keys', async () => {
    const leaves = store.issued.map((leaf) => store.load(leaf))
    const held = new Map([...store.authorities, ...leaves].map(({ certificate }) => [certificate.serial, certificate]))
    const listed = printed.certificates.flatMap((each) => (each.pki === null ? [] : [{ ...each, ...each.pki }]))
    expect(listed.length).toBeGreaterThanOrEqual(7)
    for (const { serial, pki: facts } of listed) {
      const { daysLeft: _, ...lasting } = facts ?? expect.fail()
      expect(asListed(held.get(serial) ?? expect.fail(serial))).toEqual(lasting)
    }
    for (const { certificate, key } of leaves) expect(isKeyOf(certificate, key)).toBe(true)
    await store.proveKey()

    const revoked = listed.filter((each) => each.state === 'revoked')
    expect(store.revoked).toMatchObject(revoked.map(({ serial }) => ({ serial, reason: 'keyCompromise' })))
    expect(readCrl(store.crl()).revoked).toMatchObject([{ serial: revoked[0]?.serial, reason: 'keyCompromise' }])
    expect(store.crlNextUpdate.toISOString()).toBe(printed.revocationList.nextUpdate)
  })

  if (stores.includes('signer'))
    test('each request to the signer has its key and its answer', async () => {
      const { requests = [] } = (await newestState(cluster.pki.dir, clusterName)) ?? {}
      expect(requests.map(({ kind }) => kind).toSorted()).toEqual(['client', 'client', 'peer', 'server'])
      for (const request of requests) {
        const answer = loadAnswer(store.folder, request) ?? expect.fail()
        expect(answer.issuer).toBe(store.signerCa(2)?.certificate.subject)
        expect(isKeyOf(answer, loadKey(store.folder, request))).toBe(true)
        expect(loadRequest(store.folder, request)).toContain('CERTIFICATE REQUEST')
      }
    })

  test("the applied inventory loses nothing, and gets today's default lifetimes", async () => {
    const applied = await appliedCluster(cluster, store)
    const [file] = fixture.find(pki, 'applied.json')
    const stored = file === undefined ? cluster : (fixture.json(file)['cluster'] as Cluster)
    const { leafDays, caYears } = cluster.tls
    expect(applied.isRecorded).toBe(file !== undefined)
    expect(describeSame(applied.cluster, { ...stored, tls: { ...stored.tls, leafDays, caYears } })).toBe(true)
  })

  test('the record of the paused rotation loses nothing, and names pauses that still exist', async () => {
    const record = (await state.record.read()) ?? expect.fail()
    expect(record).toMatchObject({ name: 'rotate-certs --ca', args: { from: 1 } })
    expect(JSON.parse(localOperationText(record))).toEqual({ version: 1, ...fixture.json(localRecord) })
    const { stages } = (await knownOperation(record)) ?? expect.fail()
    const pauses = stages.filter(({ pause }) => pause !== undefined).map((stage) => stage.name)
    expect(record.told).toEqual(pauses.slice(0, stores.includes('second pause') ? 2 : 1))

    const onHost = fixture.text(`host${layoutOf(cluster).operation}`)
    expect(isTextOf(record, onHost)).toBe(true)
    const claim = parseHostRecord(cluster, onHost)
    const { name: operation, args, since, controller, told } = record
    expect(claim).toMatchObject({ name: operation, args, since, controller, claimedPause: told.at(-1) })
    expect(claim).toEqual(parseHostRecord(cluster, operationText(record)))
  })

  if (stores.includes('restore record'))
    test('the record of a restore that has suspended the rotation loses nothing', async () => {
      const file = `restoring/${basename(localRecord)}`
      const record = parseOperation(fixture.text(file)) ?? expect.fail()
      expect(JSON.parse(localOperationText(record))).toEqual({ version: 1, ...fixture.json(file) })
      expect(restorationOf(record)).toEqual(fixture.json(file)['args'])
      expect(restorationOf(record).source?.sha256).toBe(sha256(fixture.bytes('snapshot.db')))

      const onHost = fixture.text('restoring/operation.json')
      expect(isTextOf(record, onHost)).toBe(true)
      const rotation = { name: 'rotate-certs --ca', since: (await state.record.read())?.since }
      expect(parseHostRecord(cluster, onHost)).toMatchObject({
        name: 'snapshot restore --replace',
        args: { clusterId: store.records.formed?.clusterId, replaced: rotation },
        suspended: rotation,
      })
    })

  test('the files of the host belong to pki/, and its unit gives no reason for a restart', () => {
    const layout = layoutOf(cluster)
    const node = cluster.nodes[0] ?? expect.fail()
    const formed = parseBootstrapMarker(fixture.text(`host${layout.formed}`))
    expect(formed).toEqual(fixture.json(`host${layout.formed}`))
    expect(store.records.formed).toMatchObject({ clusterId: formed.clusterId, token: formed.token })

    const certificatesIn = (path: string): Certificate[] => readCertificates(fixture.text(`host${path}`))
    expect(certificatesIn(layout.serverCert)[0]).toEqual(store.leaf(node.name, 'server')?.certificate)
    expect(certificatesIn(layout.peerCert)[0]).toEqual(store.leaf(node.name, 'peer')?.certificate)
    expect(certificatesIn(layout.clientCa)).toEqual(store.trust().client)
    expect(certificatesIn(layout.peerCa)).toEqual(store.trust().peer)
    expect(fixture.bytes(`host${layout.clientCrl}`)).toEqual(Buffer.from(store.crl()))

    const env = fixture.text(`host${layout.env}`)
    expect(writerOf(env)?.revision ?? 1).toBeLessThanOrEqual(thisWriter.revision)
    const unit = deployedUnit(clusterOn(cluster, node), node, { systemd: 252, running: undefined })
    expect(env).toContain(`\nDEPLOYED_UNIT=${unit}\n`)
  })

  test('the snapshot has its checksum and its keys', async () => {
    const keys: string[] = []
    const status = await snapshotStatus(fixture.path('snapshot.db'), {
      onRevision: ({ key }) => void keys.push(key.toString()),
    })
    expect(status).toMatchObject({ isProven: true, revision: 3, totalKeys: 2, authEnabled: stores.includes('users') })
    expect(keys).toEqual(['/app/a', '/app/b'])
  })

  if (stores.includes('backup'))
    test('the backups are as the release has listed them, and match their checksums', async () => {
      const { backups } = fixture.json('printed/backup list.json') as { backups: BackupJson[] }
      const clusterId = store.records.formed?.clusterId ?? ''
      // The timer may have added later ones.
      expect(backups.at(-1)).toMatchObject({ revision: 3, keys: 2 })
      for (const listed of backups) {
        const path = `host/var/backups/etcd/${clusterId}/${listed.name}`
        const description = fixture.text(`${path}.info`)
        expect(backupOf(cluster, { ...listed, clusterId, description }, Date.now())).toMatchObject(listed)
        const fields = new FieldLines(description)
        const status = await snapshotStatus(fixture.path(`${path}.db`))
        expect(status).toMatchObject({ isProven: true, revision: listed.revision, totalKeys: listed.keys })
        // The description has the checksum at the end of the file.
        expect(fields.matching('sha256', /./)).toBe(fixture.bytes(`${path}.db`).subarray(-32).toString('hex'))
        if (fields.has('hash')) expect((await readKeysHash(status.file))?.hash).toBe(fields.number('hash'))
      }
    })

  if (stores.includes('journal'))
    test.for(['host/var/backups', 'host/mnt'])('the journal in %s has every change after the backup', async (place) => {
      const files = fixture.find(place, '.journal.gz').map((file) => fixture.path(file))
      const journal = await journalInFiles(files, store.records.formed?.clusterId ?? '', (file, cause) =>
        expect.fail(`${file}: ${cause}`),
      )
      const ttls = new Map<bigint, number>()
      const changes = []
      for await (const events of journal.events(4, 7, (id, ttlS) => ttls.set(id, ttlS))) changes.push(...events)
      expect(
        changes.map(({ modRevision, type, key, value, lease }) => [
          modRevision,
          type,
          String(key),
          String(value),
          ttls.get(lease),
        ]),
      ).toEqual([
        [4, 'delete', '/app/a', '', undefined],
        [5, 'put', '/app/b', 'changed', undefined],
        [6, 'put', '/lock', 'held', 86_400],
        [7, 'put', '/app/a', 'first', undefined],
        [7, 'put', '/app/b', 'second', undefined],
      ])
      expect((await journal.marks()).map(({ revision }) => revision)).toContain(7)
    })

  if (stores.includes('undo file'))
    test('the undo file has its header, both writes and their outcome', async () => {
      const [path = ''] = fixture.find('controller', '.undo')
      const file = await UndoFile.read(fixture.path(path))
      expect(file.header).toEqual(JSON.parse(fixture.text(path).split('\n')[0] ?? ''))
      const steps = []
      for await (const step of file.steps()) steps.push(step)
      expect(steps).toEqual([
        { index: 0, key: Buffer.from('/app/a'), guard: 0, before: undefined, after: Buffer.from('first') },
        {
          index: 1,
          key: Buffer.from('/app/b'),
          guard: 5,
          before: Buffer.from('changed'),
          after: Buffer.from('second'),
        },
      ])
      const { sent, outcomes, conflicts, remarks } = await file.progress()
      expect([sent, [...outcomes.values()], conflicts.size]).toEqual([2, [7, 7], 0])
      expect([new Set(Object.values(remarks.leftOut)), remarks.cautions]).toEqual([new Set([0]), []])
      expect([...(await file.standing())]).toEqual(
        ['1.0.0', '1.1.0'].includes(name) ? [] : [[Buffer.from('/app/b'), 5]],
      )
    })

  if (stores.includes('history'))
    test('the history is as the release has printed it', () => {
      // The first line of a host's answer names the run that holds the lock.
      const answer = `\n${fixture.text(`host${historyPath(cluster)}`)}`
      expect(mergeHistories([answer], clusterName)).toEqual(fixture.json('printed/history.json')['entries'])
    })

  if (stores.includes('users'))
    test('the hashes of passwords and the key of tokens lose nothing', async () => {
      const users = storedState.read(store)
      expect(users).toEqual(fixture.json(`${pki}/auth/state.json`))
      expect(await isHashOf(new Secret(passwords.second), users?.passwords?.[0]?.hash ?? '')).toBe(true)
      expect(storedTokenKey.read(store)).toEqual(fixture.json(`${pki}/auth/token-key.json`))
      expect(storedTokenKey.read(store)?.pem).toBe(fixture.text(`host${layoutOf(cluster).tokenKey}`))
      for (const history of fixture.find(pki, 'password-history.json')) {
        expect(passwordsByUser(store).get('db')).toEqual(fixture.json(history))
        expect(await readPasswordReplacement(store, 'db', new Secret(passwords.first))).toMatchObject({ user: 'db' })
      }
    })

  if (stores.includes('recording'))
    test('the recording of diagnose loses nothing', async () => {
      const { contains: _, ...recorded } = fixture.json('recording.json')
      expect(await readRecording(fixture.path('recording.json'))).toMatchObject(recorded)
    })

  if (stores.includes('client notes'))
    test('the notes about clients lose nothing', () => {
      const notes = parseNotes(fixture.text(`host${notesPath(cluster)}`))
      expect(notes).toEqual(fixture.json(`host${notesPath(cluster)}`))
      expect(notes.pauses[0]?.connections).toHaveLength(1)
    })

  if (stores.includes('shared state'))
    test("the shared state keeps its ID, and has the controller's files", async () => {
      const sealed = fixture.bytes(`host/var/lib/etcd-deploy/etcd.shared/${clusterName}.age`)
      const opened = await openSealed(sealed, async () => [new Secret(statePassphrase)])
      if (typeof opened === 'string') expect.fail(opened)
      const { files, sealed: kept, key: _, ...manifest } = opened
      const local = new LocalCopy(cluster, state.recordPath)
      expect([manifest.id, kept]).toEqual([sha256(sealed), sealed])
      expect({ ...manifest, digests: digestsOf(files) }).toEqual(local.position().base)
      expect(files).toEqual(local.files())
    })
})

test.each(adopters)('the record of a conversion by $name loses nothing', async ({ name }) => {
  const fixture = await Fixture.unpack(`${name}-adopted`)
  const [path = ''] = fixture.find('host', 'adopted.json')
  const service = /etcd-deploy\/([^/]+)\/adopted\//.exec(path)?.[1]
  const cluster = sampleCluster({ service: { name: service } })
  const file = {
    type: 'file',
    mode: 0o600,
    owner: 'root',
    group: 'root',
    size: 1,
    modifiedS: 0,
    text: fixture.text(path),
  } as const
  const adopted = readAdopted(
    cluster,
    sampleHost(cluster, 'node1', { files: new Map([[path.slice('host'.length), file]]) }),
  )
  expect(adopted).toEqual(fixture.json(path))
  expect(adopted?.starter).toMatchObject({ kind: 'unit', name: 'etcd.service' })
})

/** A certificate with the keys of `certs list --json`. */
function asListed(certificate: Certificate): object {
  const { subject, issuer, serial, fingerprint, key, dnsNames, ipAddresses, notBefore, notAfter } = certificate
  const times = { notBefore: notBefore.toISOString(), notAfter: notAfter.toISOString() }
  return { subject, issuer, serial, fingerprint, key, sans: [...dnsNames, ...ipAddresses], ...times }
}

function isKeyOf({ pem }: Certificate, key: Secret): boolean {
  return new X509Certificate(pem).checkPrivateKey(createPrivateKey(key.reveal()))
}

function sha256(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('hex')
}
