import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect } from 'vitest'

import type { Inventory, TlsOptions } from '#inventory/define.ts'
import { labReset } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { opensslCa } from '../support/foreign-ca.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { agreed, type Followed } from './follow.ts'
import type { Reader } from './reader.ts'

const clients = { apiserver: { cn: 'kube-apiserver-etcd-client' } }

/** The pages about certificates use one cluster, except `tls enable`, which needs another one at the end. */
export function certificates(site: Site, reader: Reader): Record<string, Followed> {
  const { folder } = reader
  const foreign = join(folder, 'kubernetes')
  /** A directory for an inventory without a cluster. */
  const another = join(folder, 'another')
  return {
    'docs/certificates.md': {
      names: [
        ['/etc/backup/etcd', join(folder, 'handed-out')],
        ['/etc/kubernetes/pki/etcd', foreign],
      ],
      steps: {
        'etcd-deploy certs list --local --max-days 60': {
          before: () => resetCluster(site, { clients }),
          after: ({ stdout }) => expect(stdout).toMatch(/apiserver/),
        },
        'etcd-deploy certs export backup --format p12 --out backup.p12': {
          before: () => writeFileSync(join(folder, 'p12.pass'), 'a password\n', { mode: 0o600 }),
          typed: (command) => `${command} --password file:p12.pass`,
        },
        'etcd-deploy certs export apiserver --format secret | kubectl apply --server-side -n kube-system -f -': {
          // The lab has no Kubernetes.
          typed: (command) => command.replace(/ \| kubectl .*/, ''),
          after: ({ stdout }) => expect(stdout).toMatch(/^kind: Secret$/m),
        },
        'etcd-deploy certs revoke 4B9FA98B9AAD42CBFB76B5B0CA33346B': {
          typed: async (command) => command.replace(/\S+$/, await readSerial(reader, 'job')),
        },
        'etcd-deploy certs import-ca --ca-cert /etc/kubernetes/pki/etcd/ca.crt --ca-key /etc/kubernetes/pki/etcd/ca.key':
          {
            before: async () => {
              mkdirSync(foreign)
              await opensslCa(foreign)
            },
          },
        'etcd-deploy certs import-ca --p12 ca.p12 --passphrase file:ca.pass --crl ca.crl': {
          before: () => foreignBundle(site, another),
          typed: (command) => `cd another && ${command}`,
        },
        'etcd-deploy rotate-certs --old-passphrase prompt': {
          before: async () => {
            for (const name of ['former', 'new'])
              writeFileSync(join(folder, `${name}.pass`), `${name} words\n`, { mode: 0o600 })
            site.edit(encryptedBy('former.pass'))
            await reader.type('etcd-deploy certs issue encrypted')
            site.edit(encryptedBy('new.pass'))
          },
          answers: ['former words'],
          after: async () => {
            expect(readFileSync(join(folder, 'pki/prod/1/ca.key'), 'utf8')).toContain('BEGIN ENCRYPTED PRIVATE KEY')
            expect(await reader.type('etcd-deploy certs issue again')).toMatchObject({ code: 0 })
          },
        },
      },
    },
    'docs/rotation.md': {
      steps: {
        'etcd-deploy rotate-certs --if-expiring 30d --yes': {
          after: ({ stdout, stderr }) => expect(stdout + stderr).toBe(''),
        },
        'etcd-deploy tls enable': {
          ...agreed,
          before: () => resetCluster(site, { mode: 'off' }),
        },
        'etcd-deploy tls enable --continue': {
          after: () => expect(readFileSync(site.file, 'utf8')).toContain('mutual'),
        },
      },
    },
    'docs/clients.md': {
      steps: {
        'etcd-deploy up': {
          before: () => {
            const deliver = { to: ['node1', 'node2'], directory: '/etc/patroni/etcd' }
            site.edit({
              metricsPort: 2381,
              tls: {
                sans: ['etcd.example.com', '*.etcd.example.com'],
                clients: { patroni: { cn: 'patroni', deliver } },
              },
            })
          },
        },
        'etcd-deploy endpoints --for haproxy --listen 10.0.0.9 > haproxy.cfg': {
          after: ({ stderr }) => expect(stderr).toContain("add '10.0.0.9' to tls.sans"),
        },
      },
    },
  }
}

async function readSerial(reader: Reader, name: string): Promise<string> {
  const { stdout } = await reader.type('etcd-deploy certs list --local --json')
  const { certificates: all } = JSON.parse(stdout) as {
    certificates: { name: string; pki: { serial: string } | null }[]
  }
  return all.find((each) => each.name === name)?.pki?.serial ?? ''
}

/** Creates an inventory directory with a CA in one PKCS #12 file and its revocation list. */
async function foreignBundle(site: Site, folder: string): Promise<void> {
  const at = (name: string): string => join(folder, name)
  mkdirSync(at('made'), { recursive: true })
  writeFileSync(at('inventory.ts'), readFileSync(site.file))
  writeFileSync(at('ca.pass'), 'battery staple\n', { mode: 0o600 })
  const ca = await opensslCa(at('made'))
  await mustRun('mv', [await ca.revoke(await ca.client('gone')), at('ca.crl')])
  const pair = ['-in', ca.cert, '-inkey', ca.key]
  await mustRun('openssl', ['pkcs12', '-export', ...pair, '-out', at('ca.p12'), '-passout', `file:${at('ca.pass')}`])
}

function encryptedBy(name: string): Partial<Inventory> {
  return { tls: { clients, pki: { passphrase: { file: `./${name}` } } } }
}

async function resetCluster(site: Site, tls: TlsOptions): Promise<void> {
  await labReset(['node1', 'node2', 'node3'])
  rmSync(site.pki, { recursive: true, force: true })
  site.edit({ tls })
  await expectDone(site.run('up'))
}
