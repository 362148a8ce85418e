import { basename } from 'node:path/posix'

import { move, remove, textOf, writeFile } from './files.ts'
import { unitPath } from './service.ts'
import { copyWorld, type World } from './world.ts'

/** Turns a cluster after `up` into one that a person has set up. The key of its CA is on the first host. */
export function asUnmanagedCluster(deployed: World): World {
  const world = { ...copyWorld(deployed), controller: new Map() }
  const [, caKey] = [...deployed.controller].find(([path]) => path.endsWith('/ca.key')) ?? []
  for (const machine of world.machines) {
    const { process } = machine
    if (process === undefined) continue
    const settings = Object.entries(process.environment)
      .filter(([name]) => name.startsWith('ETCD_') && !name.endsWith('_CRL_FILE'))
      .map(([name, value]) => [name, value.replace(/^\/etc\/etcd\/tls\/(client-|peer-(?=ca))?/, `${tls}/`)] as const)
    for (const path of ['server.crt', 'server.key', 'peer.crt', 'peer.key'].map((name) => `/etc/etcd/tls/${name}`))
      move(machine, path, `${tls}/${basename(path)}`)
    writeFile(machine, `${tls}/ca.crt`, textOf(machine, '/etc/etcd/tls/peer-ca.crt'))
    for (const ending of ['crt', 'key']) move(machine, `/etc/etcd-admin/admin.${ending}`, `${tls}/client.${ending}`)
    if (machine === world.machines[0]) writeFile(machine, `${tls}/ca.key`, caKey?.text ?? '')
    for (const name of ['etcd', 'etcdctl']) move(machine, `/opt/etcd/bin/${name}`, `/usr/bin/${name}`)
    remove(machine, '/etc/etcd', '/etc/etcd-admin', '/opt', '/usr/local', '/var/lib/etcd-deploy')
    writeFile(machine, '/etc/default/etcd', settings.map(([name, value]) => `${name}=${value}\n`).join(''))
    writeFile(machine, unitPath('etcd'), '[Service]\nEnvironmentFile=/etc/default/etcd\nExecStart=/usr/bin/etcd\n')
    machine.process = { ...process, executable: '/usr/bin/etcd', environment: Object.fromEntries(settings) }
  }
  return world
}

const tls = '/etc/pki/etcd'
