import { join } from 'node:path'

import { expect } from 'vitest'

import { shakeHands } from '../../instruments/handshakes.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { importNextCa } from '../../integration/support/import-next-ca.ts'
import { admittingAtPeerPort } from '../../integration/support/peer-port.ts'
import { expectDone } from '../../integration/support/run-events.ts'
import { differing, servedSerials } from '../../integration/support/served-certificates.ts'
import { openSiteStore, loadClientTls } from '../../integration/support/store.ts'
import { hostOutput } from '../../lab/lab.ts'
import { companyCa } from '../../unit/pki/signer/company-ca.ts'
import { hosts } from '../fault-cluster.ts'
import type { Operation } from '../operation.ts'

let revoked = 0
let delivered = 0
let signers = 0

export const certificateOperations: readonly Operation[] = [
  {
    command: 'rotate-certs',
    clients: 'served',
    async begin(cluster) {
      const before = await servedSerials(hosts)
      return {
        args: [],
        clients: () => cluster.clients(),
        follow: true,
        async end() {
          expect(differing(before, await servedSerials(hosts))).toHaveLength(2 * hosts.length)
        },
      }
    },
  },
  {
    command: 'rotate-certs',
    variant: 'a new CA',
    clients: 'served',
    long: true,
    leavesOther: true,
    async begin(cluster) {
      const next = await importNextCa(cluster.site)
      return {
        args: ['--ca', '--to', 'imported', '--no-pause'],
        clients: () => cluster.clients(),
        follow: true,
        async end() {
          expect(await openSiteStore(cluster.site)).toMatchObject({ generation: next, trusted: [next] })
        },
      }
    },
  },
  {
    command: 'rotate-certs',
    variant: 'to a signer',
    clients: 'served',
    long: true,
    leavesOther: true,
    async begin(cluster) {
      const { site } = cluster
      // Each trial has another CA, so a later one moves from signer to signer.
      const ca = companyCa(`Company ${++signers}`)
      site.edit({ tls: { ...site.inventory.tls, signer: { ca: ca.chain, signWith: ca.signWith() } } })
      return {
        args: ['--ca', '--no-pause'],
        clients: () => cluster.clients(),
        follow: true,
        async end() {
          const store = await openSiteStore(site)
          expect(store.trust().peer.map(({ name }) => name.cn)).toEqual([`Company ${signers} Issuing CA`])
          // With a signer, `status` needs a schedule.
          await site.run(['maintain', '--every', '1d'])
        },
      }
    },
  },
  {
    command: 'rotate-certs',
    variant: 'back to the old CA',
    clients: 'served',
    long: true,
    leavesOther: true,
    async begin(cluster) {
      const { generation } = await openSiteStore(cluster.site)
      await importNextCa(cluster.site)
      for (const more of [[], ['--continue']])
        await expectDone(cluster.site.run(['rotate-certs', '--ca', '--no-snapshot', '--to', 'imported', ...more]))
      return {
        args: ['--ca', '--abort'],
        clients: () => cluster.clients(),
        follow: true,
        async end() {
          expect(await openSiteStore(cluster.site)).toMatchObject({ generation, trusted: [generation] })
        },
      }
    },
  },
  {
    command: 'up',
    variant: 'a delivered certificate',
    clients: 'served',
    async begin({ site }) {
      const { tls = {} } = site.inventory
      const name = `app${++delivered}`
      const to = hosts.slice(0, 2)
      const deliver = { to, directory: '/etc/app', reloadWith: ['cp', `/etc/app/${name}.crt`, '/etc/app/loaded'] }
      site.edit({ tls: { ...tls, clients: { [name]: { cn: name, deliver } } } })
      return {
        args: [],
        async end() {
          const pem = (await openSiteStore(site)).leaf(name, 'client')?.certificate.pem
          for (const host of to)
            expect(
              await hostOutput(
                host,
                'cd /etc/app; LC_ALL=C ls -A; cat loaded; rm -rf /etc/app /run/etcd-deploy-clients.*',
              ),
            ).toBe(`.${name}.reloaded\n${name}.crt\n${name}.key\nca.crt\nloaded\n${pem}`)
          site.edit({ tls })
          // A client in pki/ would make a later `rotate-certs --ca --abort` pause.
          await expectDone(site.run(['certs revoke', name]))
        },
      }
    },
  },
  {
    command: 'certs revoke',
    clients: 'served',
    async begin({ site }) {
      const name = `client${++revoked}`
      const issue = ['certs', 'issue', name, '-i', site.file, '--out', join(site.folder, name)]
      await expectDone(runEtcdDeploy(issue, { timeoutMs: 60_000, env: site.env }))
      return { args: [name] }
    },
  },
  {
    command: 'tls isolate-peers',
    clients: 'served',
    leavesOther: true,
    resets: true,
    async begin(cluster) {
      await cluster.renew()
      return {
        args: [],
        clients: () => cluster.clients(),
        end: async () =>
          expect(await admittingAtPeerPort(hosts, await loadClientTls(cluster.site, 'admin'))).toEqual([]),
      }
    },
  },
  {
    command: 'tls enable',
    clients: 'served',
    long: true,
    resets: true,
    async begin(cluster) {
      await cluster.renew({ tls: { mode: 'off' } })
      const plain = hosts.map((name) => ({
        name,
        url: `http://${String(cluster.site.inventory.nodes[name]?.address)}:2379`,
      }))
      const withTls = new Set<string>()
      return {
        args: ['--yes', '--no-pause'],
        // Each endpoint changes to https as soon as its member offers that, so etcd must never reject the load.
        async clients() {
          const secured = await cluster.clients().catch(() => undefined)
          if (secured?.tls === undefined) return { endpoints: plain }
          for (const { name, url } of plain.filter((each) => !withTls.has(each.name)))
            if (await shakeHands(new URL(url).hostname, 2379, secured.tls).catch(() => false)) withTls.add(name)
          const endpoints = plain.map(({ name, url }) => ({
            name,
            url: withTls.has(name) ? url.replace('http', 'https') : url,
          }))
          return { ...secured, endpoints }
        },
        follow: true,
        end: async () => cluster.site.edit({ tls: { mode: 'mutual' } }),
      }
    },
  },
]
