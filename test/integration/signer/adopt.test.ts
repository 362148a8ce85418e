import { dirname } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { etcdApi } from '../../instruments/etcd-api.ts'
import { hostOutput } from '../../lab/lab.ts'
import { preparePkiTools, type PkiTools } from '../../lab/releases/pki-tools.ts'
import { unmanagedSite } from '../adoption/found-site.ts'
import { eventText, expectDone } from '../support/run-events.ts'
import { differing, servedSerials } from '../support/served-certificates.ts'

test(
  'adopt keeps a CA whose key is on no host, and its signer signs the login as root and the next certificates',
  { timeout: 300_000 },
  async () => {
    const site = await unmanagedSite('guide-auth', ['node1'])
    onTestFinished(() => site.remove())
    await hostOutput('node1', 'rm /etc/etcd/ssl/ca-key.pem')
    const { run } = await site.look()
    expect(run.code, run.stdout + run.stderr).toBe(0)
    const { cfssl } = (await preparePkiTools()) as PkiTools
    const ca = site.found.tls?.ca ?? ''
    const files = ['-ca', ca, '-ca-key', `${dirname(ca)}/ca-key.pem`, '-config', `${dirname(ca)}/ca-config.json`]
    const signer = `signer: ${JSON.stringify({ ca, signWith: [cfssl, 'sign', ...files, '-profile', 'peer', '{request}'] })}`
    site.edit((text) =>
      text.includes('tls: {')
        ? text.replace('tls: {', `tls: { ${signer},`)
        : text.replace(/\}\)\n$/, `tls: { ${signer} } })`),
    )
    const served = await servedSerials(['node1'], site.clients.tls)
    // No second CA is trusted, so the conversion needs no --allow-access-changes.
    const converted = await site.run('adopt --convert', '--yes', '--allow-downtime', '--no-snapshot')
    expect(converted.code, eventText(converted)).toBe(0)
    expect(eventText(converted)).not.toMatch(/the key of the CA is lost/)
    expect(await servedSerials(['node1'], site.clients.tls)).toEqual(served)
    await expectDone(site.run('rotate-certs'))
    expect(differing(served, await servedSerials(['node1'], site.clients.tls))).toHaveLength(2)
    await expectDone(site.run('maintain', '--every', '1h'))
    await expectDone(site.run('status'))
    const client = etcdApi(site.clients.endpoints[0]?.url ?? '', site.clients.tls)
    await client.put('still', 'admitted', 20_000).finally(() => client.close())
  },
)
