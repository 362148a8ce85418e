import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { signerStatus } from '#features/certificates/signer/status.ts'
import { loadInventory } from '#inventory/load.ts'
import { readCertificate } from '#pki/certificate.ts'
import { loadRequest } from '#pki/signer/pending.ts'
import { site } from '../../../../unit/features/certificates/certs/run.ts'
import { temporaryFile, temporaryFolder } from '../../../../unit/pki/openssl.ts'
import { asWindowsSaves } from '../../../../unit/pki/signer/as-windows-saves.ts'
import { companyCa, withExtensions } from '../../../../unit/pki/signer/company-ca.ts'
import { admin, reopened, server, signedStore, signerOf } from '../../../../unit/pki/signer/signed-store.ts'

const ca = companyCa()
const signer = signerOf({ ca: ca.chain })

/** A controller with outstanding requests for `server` and `admin`. */
async function waiting() {
  const at = site({ signer: { ca: ca.chain } })
  const store = await signedStore(signer, join(at.folder, 'pki'))
  await expect(store.issue([server, admin])).rejects.toMatchObject({ code: 'certificates-requested', exitCode: 3 })
  const [ofServer = '', ofAdmin = ''] = store.signing.pending.map((each) =>
    temporaryFile(loadRequest(store.folder, each)),
  )
  return { at, ofServer, ofAdmin, now: () => reopened(store, signer) }
}

test('accepts an answer in each form that Windows saves', async () => {
  const { at, ofServer } = await waiting()
  for (const [form, bytes] of Object.entries(asWindowsSaves(ca.sign(ofServer), readFileSync(ca.chain, 'utf8'))))
    expect(await at.certs('accept', temporaryFile(bytes)), form).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(
        /^accepted node1 \(server\), valid until .*\nstill outstanding: admin \(client\)\n$/,
      ),
    })
})

test('a second pause makes no second request, and the answers are used once, in any order', async () => {
  const { at, ofServer, ofAdmin, now } = await waiting()
  await expect((await now()).issue([server, admin])).rejects.toThrow('node1 (server), admin (client)')
  expect((await now()).signing.pending).toHaveLength(2)
  const both = temporaryFile(ca.sign(ofAdmin) + ca.sign(ofServer))
  expect((await at.certs('accept', ca.root, both)).stderr).toMatch(
    /skipped, as it contains only CAs[^]*all requests are answered/,
  )
  await (await now()).issue([server, admin])
  expect((await now()).signing.pending).toEqual([])
  expect(await at.certs('accept', both)).toMatchObject({ code: 0, stderr: expect.stringContaining('already in use') })
})

test('in a directory, skips a request, but not an answer with the name of one', async () => {
  const { at, ofServer, ofAdmin, now } = await waiting()
  const folder = temporaryFolder()
  writeFileSync(join(folder, 'server.csr'), ca.sign(ofServer))
  copyFileSync(ofAdmin, join(folder, 'admin.csr'))
  expect(await at.certs('accept', folder)).toMatchObject({ code: 0 })
  const { signing } = await now()
  expect(signing.pending.map((each) => signing.answerOf(each) !== undefined)).toEqual([true, false])
})

test('keeps the good answer beside a wrong one', async () => {
  const { at, ofServer, ofAdmin } = await waiting()
  const answers = [ca.sign(ofServer, ...withExtensions('extendedKeyUsage=serverAuth')), ca.sign(ofAdmin)]
  const { code, stderr } = await at.certs('accept', ...answers.map(temporaryFile))
  expect(code).toBe(1)
  expect(stderr).toMatch(/accepted admin[^]*still outstanding: node1 \(server\)[^]*add clientAuth/)
})

test('names what a file is instead of an answer', async () => {
  const { at, ofServer } = await waiting()
  const pem = ca.sign(ofServer)
  const files: [string, RegExp][] = [
    [ofServer, /it is a request, not the answer/],
    [ca.key, /it is a private key/],
    [ca.chain, /no answer to a request/],
    [temporaryFile(''), /it is empty/],
    [temporaryFile(pem.slice(0, 400)), /damaged or incomplete/],
    [temporaryFile('<HTML>Denied</HTML>'), /it is a web page/],
    [temporaryFile(Buffer.alloc(2 ** 20 + 1)), /more than 1 MiB/],
    [temporaryFile(ca.sign((await waiting()).ofServer)), /no outstanding request has the key/],
    [join(at.folder, 'missing'), /cannot be read/],
  ]
  for (const [file, text] of files)
    expect(await at.certs('accept', file)).toMatchObject({ code: 2, stderr: expect.stringMatching(text) })
})

test('certs issue pauses, and the same command writes the files after the answer', async () => {
  const { at, now } = await waiting()
  expect((await at.certs('request', '--discard')).stderr).toContain('discarded 2 requests')
  const issue = ['issue', 'job', '--no-cn', '--out', join(at.folder, 'job')]
  expect(await at.certs(...issue)).toMatchObject({ code: 3, stderr: expect.stringContaining('job (client)') })
  const store = await now()
  const answers = store.signing.pending.map((each) => ca.sign(temporaryFile(loadRequest(store.folder, each))))
  await at.certs('accept', ...answers.map(temporaryFile))
  expect(await at.certs(...issue)).toMatchObject({ code: 0 })
  expect(readCertificate(readFileSync(join(at.folder, 'job/job.crt'), 'utf8')).pem).toBe(answers[0])
  // The root in ca.crt is no foreign file.
  expect(await at.certs('export', 'job', '--format', 'pem', '--out', join(at.folder, 'job'))).toMatchObject({ code: 0 })
})

test('status reports a request as due 60 days ahead, or in the last third of a short life', async () => {
  const { at, ofServer, ofAdmin, now } = await waiting()
  await at.certs('accept', temporaryFile(ca.sign(ofServer) + ca.sign(ofAdmin, '-days', '30')))
  const [cluster, store] = [await loadInventory(at.inventory), await now()]
  const after = (days: number): string[] =>
    signerStatus(cluster, store, new Date(Date.now() + days * 86_400_000)).requests.map(
      ({ name, state }) => `${name} ${state}`,
    )
  expect(after(0)).toEqual(['node1 accepted', 'admin accepted'])
  await store.issue([server, admin])
  expect([19, 21, 304, 306].map(after)).toEqual([[], ['admin due'], ['admin due'], ['node1 due', 'admin due']])
})

test.each([
  [{}, /has no tls.signer/],
  [{ signer: { ca: 'ca.pem', signWith: ['sign'] } }, /a program signs/],
  [{ signer: { ca: 'ca.pem', signWith: ['sign {request}'] } }, /each argument as an entry of its own/],
  [{ signer: { ca: 'ca.pem', signWith: ['sign', '{csr}'] } }, /\{csr\} is not one of \{request\}/],
  [{ signer: { ca: 'ca.pem', for: ['peer'] } }, /write \['server'\] for a CA that also signs for others/],
])('refuses the inventory with %j', async (tls, text) => {
  expect(await site(tls).certs('accept', 'answer')).toMatchObject({ code: 2, stderr: expect.stringMatching(text) })
})
