import { randomBytes } from 'node:crypto'
import { request } from 'node:https'

import { loadInventory } from '#inventory/load.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import { newCluster } from '../test/integration/support/new-cluster.ts'
import { openSiteStore, loadClientTls } from '../test/integration/support/store.ts'
import { hostOutput, labHost } from '../test/lab/lab.ts'
import { markdownTable } from './markdown-table.ts'
import { median, quantile } from './median.ts'

/**
 * Measures a new connection with an empty revocation list and with a long one: `node bench/revocation-list.ts [ENTRIES]`, with a running lab.
 * A connection is a full TLS handshake and one request for /version, as etcd reads the list after the handshake. The lists take turns.
 */
const entries = Number(process.argv[2] ?? 2000)
const rounds = 5
const perRound = 200

const site = await newCluster(['node1'])
try {
  const store = await openSiteStore(site)
  const tls = await loadClientTls(site, 'admin')
  const empty = store.crl()
  const revokedAt = new Date().toISOString()
  const serials = Array.from({ length: entries }, () => `4${randomBytes(16).toString('hex').slice(1)}`)
  await store.revoke(
    serials.map((serial) => ({ serial, revokedAt, reason: 'superseded' })),
    crlTimes(await loadInventory(site.file), new Date()),
  )
  const lists = [empty, store.crl()].map((der, index) => ({ der, count: index * entries, timesMs: [] as number[] }))
  for (let round = 0; round < rounds; round++)
    for (const { der, timesMs } of lists) {
      await hostOutput('node1', 'base64 -d >/etc/etcd/tls/client.crl', Buffer.from(der).toString('base64'))
      for (let left = perRound; left > 0; left--) timesMs.push(await connectionMs(tls))
    }
  const rows = lists.map(({ der, count, timesMs }) =>
    [count, der.length, median(timesMs).toFixed(1), quantile(timesMs, 0.1).toFixed(1)].map(String),
  )
  console.log(markdownTable(['entries', 'bytes', 'median, ms', 'fastest tenth, ms'], rows))
} finally {
  site.remove()
}

function connectionMs(tls: object): Promise<number> {
  const begun = performance.now()
  return new Promise((resolve, reject) => {
    request(`https://${labHost('node1').address}:2379/version`, { ...tls, agent: false }, (response) =>
      response.resume().on('end', () => resolve(performance.now() - begun)),
    )
      .on('error', reject)
      .end()
  })
}
