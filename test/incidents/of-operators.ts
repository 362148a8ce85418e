import { setTimeout as sleep } from 'node:timers/promises'

import { makeLeaf, type LeafKind } from '#pki/leaf.ts'
import { expectDone } from '../integration/support/run-events.ts'
import { fetchTarball } from '../integration/support/site.ts'
import { hostOutput, labHost } from '../lab/lab.ts'
import { labRelease, usualRelease } from '../lab/releases/versions.ts'
import { leafRequest, sampleCa } from '../unit/pki/samples.ts'
import type { Incident } from './incident.ts'
import type { Scene } from './scene.ts'

async function run({ site }: Scene, ...commands: string[]): Promise<void> {
  for (const command of commands) await expectDone(site.run(command, { timeoutMs: 400_000 }))
}

const packageUpdate = `systemd-run --wait --collect --unit package-update sh -c 'sleep 1; systemctl stop etcd; sleep 6; systemctl start etcd'`

/** Returns a script that writes a certificate of another CA, and its key. */
async function writeForeign(kind: LeafKind, path: string): Promise<string> {
  const { certificate, key } = await makeLeaf(await sampleCa(), leafRequest({ kind }))
  return `echo '${certificate.pem}' >${path}.crt; echo '${key.reveal()}' >${path}.key`
}

function limitDescriptors(scene: Scene): Promise<void> {
  const prlimit = 'setpriv --reuid etcd --regid etcd --clear-groups prlimit --pid $(pidof etcd)'
  return scene.change('node2', `${prlimit} --nofile=20:`, `${prlimit} --nofile=65536:`)
}

/** What administrators and their tools do, rightly or wrongly. */
export const ofOperators: Record<string, Incident> = {
  restart: { expected: [], provoke: (scene) => run(scene, 'restart --yes') },
  'two-restarts': {
    expected: ['member-stopped node2 node3'],
    cluster: { version: labRelease['3.7'] },
    hasEnded: true,
    provoke: () => Promise.all([hostOutput('node2', packageUpdate), hostOutput('node3', packageUpdate)]),
  },
  'foreign-certificate': {
    expected: ['client-rejected node1'],
    cluster: { version: labRelease['3.7'] },
    async provoke(scene) {
      await hostOutput('node3', await writeForeign('client', '/tmp/report'))
      const get = `etcdctl --endpoints https://${labHost('node1').address}:2379 --insecure-skip-tls-verify --cert /tmp/report.crt --key /tmp/report.key get a`
      await scene.job(
        'node3',
        'report',
        `while :; do $(dirname $(readlink /proc/$(pidof etcd)/exe))/${get}; sleep 1; done`,
      )
      await sleep(3000)
    },
  },
  'no-descriptors': {
    expected: ['file-limit node2'],
    cluster: { version: labRelease['3.7'] },
    // etcd crashes when it next looks for old files, which it does every 30 s from its start.
    prepare: () => hostOutput('node2', 'systemctl restart etcd'),
    provoke: limitDescriptors,
  },
  'no-descriptors-crash': {
    expected: ['file-limit node2'],
    cluster: { version: labRelease['3.7'] },
    hasEnded: true,
    provoke: (scene) => limitDescriptors(scene).then(() => sleep(38_000)),
  },
  'voter-never-started': {
    expected: ['member-down'],
    cluster: {},
    async provoke() {
      // etcd accepts a new member only after all voters have been connected for 5 s.
      await sleep(3000)
      await hostOutput('node1', `etcdctl member add node4 --peer-urls https://${labHost('node1').address}:2390`)
      await sleep(5000)
    },
  },
  'foreign-peer-certificate': {
    expected: ['peer-rejected node3'],
    cluster: {},
    async provoke() {
      await hostOutput(
        'node3',
        `${await writeForeign('peer', '/etc/etcd/tls/peer')}; systemctl restart --no-block etcd`,
      )
      await sleep(5000)
    },
  },
  'stop-and-start': { expected: [], provoke: (scene) => run(scene, 'stop --yes', 'start') },
  'ca-rotation': { expected: [], cluster: {}, provoke: (scene) => run(scene, 'rotate-certs --ca --no-pause --yes') },
  upgrade: {
    expected: [],
    cluster: { version: labRelease['3.5'] },
    async provoke(scene) {
      scene.site.edit({ version: usualRelease, binaries: { file: await fetchTarball(usualRelease) } })
      await run(scene, 'upgrade --yes')
    },
  },
}
