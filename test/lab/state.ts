import { randomBytes } from 'node:crypto'
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'

import { ed25519Pair } from '../instruments/ed25519-pair.ts'
import { folders } from './folders.ts'
import { allHosts, labHost, labNumber } from './hosts.ts'

/** inventory.example.ts uses these files of the first lab through the link `test/lab/.state`. */
export const stateFiles = {
  key: join(folders.state, 'id_ed25519'),
  knownHosts: join(folders.state, 'known_hosts'),
  opsPassword: join(folders.state, 'ops-password'),
  /** inventory.example.ts keeps its certificates here, so that all clones operate the same cluster on the lab. */
  pki: join(folders.state, 'pki'),
  /** Contains the etcd version for inventory.example.ts. */
  version: join(folders.state, 'etcd-version'),
}

/** Creates keys and passwords once, so that hosts keep their SSH identity when they are created again. */
export function ensureState(): void {
  mkdirSync(folders.state, { recursive: true, mode: 0o700 })
  if (labNumber === 1) linkState()
  if (existsSync(join(folders.state, 'known_hosts'))) return
  const login = ed25519Pair('etcd-deploy-lab')
  write('id_ed25519', login.private)
  write('id_ed25519.pub', `${login.public}\n`)
  write('ops-password', `${randomBytes(12).toString('base64url')}\n`)
  const known = allHosts.flatMap((name) => {
    const key = ed25519Pair(name)
    mkdirSync(join(folders.state, 'host-keys', name), { recursive: true })
    write(join('host-keys', name, 'ssh_host_ed25519_key'), key.private)
    write(join('host-keys', name, 'ssh_host_ed25519_key.pub'), `${key.public}\n`)
    return `${sshNames(name)} ${key.public.split(' ').slice(0, 2).join(' ')}\n`
  })
  // known_hosts is written last: if it exists, all other files are complete.
  write('known_hosts', known.join(''))
}

/** Deletes the certificates of inventory.example.ts, because the hosts of its cluster no longer exist. */
export function forgetClusters(): void {
  rmSync(stateFiles.pki, { recursive: true, force: true })
}

/** Removes the addresses that tests have added to known_hosts. With them, a test could pass here and fail on a new machine. */
export function forgetLearnedKeys(): void {
  const file = join(folders.state, 'known_hosts')
  if (!existsSync(file)) return
  const labHostLines = readFileSync(file, 'utf8').split('\n').slice(0, allHosts.length)
  write('known_hosts', `${labHostLines.join('\n')}\n`)
}

function sshNames(name: (typeof allHosts)[number]): string {
  const { address, address6, sshPort } = labHost(name)
  const published = sshPort === undefined ? [] : [`[127.0.0.1]:${sshPort}`]
  return [name, address, address6, ...published].join(',')
}

function write(name: string, text: string): void {
  const path = join(folders.state, name)
  rmSync(path, { force: true })
  writeFileSync(path, text)
  chmodSync(path, 0o600)
}

function linkState(): void {
  const entry = lstatSync(folders.stateLink, { throwIfNoEntry: false })
  if (entry?.isSymbolicLink() && readlinkSync(folders.stateLink) === folders.state) return
  rmSync(folders.stateLink, { recursive: true, force: true })
  symlinkSync(folders.state, folders.stateLink)
}
