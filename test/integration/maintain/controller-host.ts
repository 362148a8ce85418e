import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import type { Inventory } from '#inventory/define.ts'
import { root } from '../../docs/pages.ts'
import { hostOutput, labHost, stateFiles, type NodeName } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { unpackedPackages } from '../../lab/releases/unpacked.ts'
import { architecture, usualRelease } from '../../lab/releases/versions.ts'
import { installNode } from '../clients/programs.ts'
import { fetchTarball } from '../support/site.ts'

/** A space and a percent sign, which units and crontabs must quote. */
export const siteFolder = '/srv/my 100% site'

/** Makes a host of the lab a controller, with this program, an inventory, and a CA whose certificates expire after 150 s. */
export async function makeController(
  host: NodeName,
  scratch: string,
  keys: Pick<Inventory, 'nodes' | 'tls' | 'settings'>,
): Promise<void> {
  const version = usualRelease
  const inventory: Inventory = {
    ...keys,
    cluster: 'test',
    version,
    binaries: { file: './etcd.tar.gz' },
    ssh: { user: 'deploy', key: './key', knownHosts: './known_hosts', sudo: true, timeouts: { start: '60s' } },
  }
  const openssl = await unpackedPackages('openssl', [`openssl:${architecture}`])
  if ('reason' in openssl) throw new Error(openssl.reason)
  writeFileSync(join(scratch, 'inventory.json'), JSON.stringify(inventory))
  await hostOutput(host, `mkdir -p /opt/program/dist '${siteFolder}'`)
  await installNode(host)
  const copies = [
    [join(openssl.folder, 'usr/bin/openssl'), '/usr/bin/openssl'],
    ...['bin', 'package.json', 'dist/bundle'].map((path) => [join(root, path), `/opt/program/${path}`]),
    [await fetchTarball(version), `${siteFolder}/etcd.tar.gz`],
    [stateFiles.key, `${siteFolder}/key`],
    [stateFiles.knownHosts, `${siteFolder}/known_hosts`],
    [join(scratch, 'inventory.json'), `${siteFolder}/inventory.json`],
  ]
  for (const [from = '', to] of copies) await mustRun('docker', ['cp', '-L', from, `${labHost(host).container}:${to}`])
  await hostOutput(
    host,
    `set -e; cd '${siteFolder}'; chmod -R a+rX /opt/program; ln -s /opt/program/bin/etcd-deploy.js /usr/local/bin/etcd-deploy
     openssl req -config /dev/null -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ca.key -out ca.pem -subj /CN=short -days 3650 \\
       -addext basicConstraints=critical,CA:TRUE -addext keyUsage=keyCertSign,cRLSign
     printf '%s\\n' '${caSettings}' >ca.cnf; : >index; cat >sign.sh; chmod +x sign.sh`,
    sign,
  )
}

const caSettings = `[ca]
default_ca = own
[own]
database = index
new_certs_dir = /tmp
certificate = ca.pem
private_key = ca.key
default_md = sha256
rand_serial = yes
serial = serial
unique_subject = no
copy_extensions = copy
policy = any
x509_extensions = leaf
[any]
commonName = optional
[leaf]
extendedKeyUsage = serverAuth, clientAuth
keyUsage = digitalSignature`

/** Of the lifetime of 330 s, 180 s have passed already: a renewal is due after 40 s, and leaves 110 s to a loaded machine. */
const sign = `#!/bin/sh
at() { date -u -d "$1 seconds" +%Y%m%d%H%M%SZ; }
exec openssl ca -batch -notext -config ca.cnf -startdate "$(at -180)" -enddate "$(at +150)" -in "$1" -out "$2"
`
