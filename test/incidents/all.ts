import { setTimeout as sleep } from 'node:timers/promises'

import { readSettingsFor } from '../integration/clients/programs.ts'
import { askApiserver, startApiserver } from '../integration/support/kube-apiserver.ts'
import { labHost, onHost } from '../lab/lab.ts'
import type { Incident } from './incident.ts'
import { ofClients } from './of-clients.ts'
import { ofHosts } from './of-hosts.ts'
import { ofOperators } from './of-operators.ts'
import { ofReports } from './of-reports.ts'
import { clients } from './scene.ts'

const deliver = { to: [labHost('node4').address], directory: '/etc/kubernetes/pki/etcd' }
const maps = '/api/v1/namespaces/default/configmaps'

export const incidents: Record<string, Incident> = {
  idle: { expected: [], isIdle: true },
  busy: { expected: [], provoke: (scene) => scene.busyClient().then(() => sleep(5000)) },
  ...ofOperators,
  ...ofHosts,
  ...ofClients,
  ...ofReports,
  kubernetes: {
    expected: [],
    cluster: { tls: { clients: { ...clients, apiserver: { cn: 'apiserver', deliver } } } },
    async provoke(scene) {
      await startApiserver('node4', await readSettingsFor(scene.site, 'kube-apiserver', '--client', 'apiserver'))
      scene.atEnd(() => onHost('node4', 'systemctl stop kube-apiserver'))
      for (let tries = 0; (await askApiserver('node4', 'GET', '/readyz')).status !== 200; tries++) {
        if (tries > 120) throw new Error('kube-apiserver has not become ready')
        await sleep(1000)
      }
      scene.repeat({ workers: 4, pauseMs: 100 }, async (turn) => {
        const map = (fill: string) => ({ metadata: { name: `map-${turn}` }, data: { text: fill.repeat(2000) } })
        await askApiserver('node4', 'POST', maps, map('a'))
        await askApiserver('node4', 'PUT', `${maps}/map-${turn}`, map('b'))
        await askApiserver('node4', 'GET', `${maps}?limit=50`)
      })
    },
  },
}
