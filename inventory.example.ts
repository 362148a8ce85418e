import { existsSync, readFileSync } from 'node:fs'

import { defineInventory } from 'etcd-deploy'

// This inventory is for the three lab hosts that `npm run demo` or `npm run lab -- up` starts. For your own hosts, change `nodes`, `ssh`
// and `version`, and remove `binaries` and `tls.pki`: then etcd comes from GitHub, and the keys are stored beside the inventory.
const lab = new URL('./test/lab/.state/', import.meta.url)

// The demo writes the newest version of etcd that it could download to this file.
const newest = new URL('etcd-version', lab)
const version = existsSync(newest) ? readFileSync(newest, 'utf8').trim() : '3.7.5'

export default defineInventory({
  cluster: 'demo',
  version,
  nodes: {
    node1: { address: '10.213.96.11', ssh: { port: 22011 } },
    node2: { address: '10.213.96.12', ssh: { port: 22012 } },
    node3: { address: '10.213.96.13', ssh: { port: 22013 } },
  },
  // Connects through ports of this machine, as Docker Desktop does not route to the hosts' own addresses.
  ssh: {
    host: '127.0.0.1',
    user: 'deploy',
    key: './test/lab/.state/id_ed25519',
    knownHosts: './test/lab/.state/known_hosts',
    sudo: true,
  },
  // The demo serves the releases there while it runs. Without the demo, start `npm run lab -- serve`.
  binaries: { mirror: 'http://127.0.0.1:22379/v{version}/{file}' },
  settings: { 'quota-backend-bytes': '2GiB' },
  tls: {
    mode: 'mutual',
    clients: { app: { cn: 'app' } },
    pki: { dir: './test/lab/.state/pki' },
  },
})
