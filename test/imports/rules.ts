/** Paths are below `src/`. Each names a file, or a directory with all that is in it. */
export interface Layer {
  imports?: readonly string[]
  /** Only with `import type`. */
  types?: readonly string[]
  packages?: readonly string[]
}

const subjects = ['etcd', 'pki', 'inventory', 'deployed', 'migrations']
const upToObserve = [...subjects, 'engine', 'observe']
const upToDesired = [...upToObserve, 'binaries', 'desired']
const upToUi = [...upToDesired, 'preflight', 'steps', 'ui', 'host/connect.ts', 'host/attempts.ts']
const upToSession = [...upToUi, 'found', 'transfer', 'snapshots', 'login', 'session']
const session = 'session/session.ts'
const host = 'host/host.ts'
const model = 'inventory/model.ts'
const state = 'state/state.ts'
const commander = '@commander-js/extra-typings'

/** What each directory of `src/` may import, from the top down. All may import their own files, `base` and the modules of Node. */
// oxfmt-ignore
export const layers: Readonly<Record<string, Layer>> = {
  'index.ts': { imports: ['features', 'steps', ...upToDesired], types: [host] },
  cli:        { imports: ['features/all.ts', 'session', 'ui', 'inventory/load.ts'], types: ['features'], packages: [commander] },
  features:   { imports: ['../playbooks', 'editing', ...upToSession], types: [host, state], packages: [commander, 'age-encryption', 'bcryptjs', 'cborg', 'p-limit', 'tar-stream', 'yaml', 'yauzl', 'zod', '@zxcvbn-ts'] },
  editing:    { imports: upToSession, types: [host] },
  session:    { imports: [state, ...upToSession], types: [host], packages: [commander, 'p-limit', 'zod'] },
  login:      { imports: upToUi, types: [host, session], packages: ['p-limit', 'zod', '@noble/hashes'] },
  snapshots:  { imports: [...upToUi, 'found', 'transfer'], types: [host], packages: ['zod'] },
  found:      { imports: upToDesired, types: [host], packages: ['yaml', 'zod'] },
  transfer:   { imports: [...upToObserve, 'ui/units.ts'], types: [host] },
  ui:         { imports: ['engine/command-traits.ts'], types: ['engine/events.ts', model], packages: ['chalk', 'get-east-asian-width', 'listr2'] },
  preflight:  { imports: upToDesired, types: [host, state] },
  steps:      { imports: upToDesired, types: [host] },
  desired:    { imports: [...upToObserve, 'binaries'], types: [host, state], packages: ['diff'] },
  observe:    { imports: [...subjects, 'engine'], types: [host], packages: ['zod'] },
  state:      { imports: ['pki', 'engine/operation.ts'], types: [model] },
  engine:     { imports: ['migrations'], types: [host], packages: ['p-limit'] },
  deployed:   { imports: ['etcd', 'inventory/network', 'migrations'], types: [model] },
  inventory:  { imports: ['etcd', 'pki/own-client.ts', 'pki/sans.ts'], packages: ['@babel/parser', '@babel/types', 'amaro', 'cosmiconfig', 'zod'] },
  etcd:       { packages: ['@bufbuild/protobuf', 'crc-32', 'semver', 'zod'] },
  pki:        { imports: ['migrations'], types: [model], packages: ['@peculiar/asn1-cms', '@peculiar/asn1-pfx', '@peculiar/asn1-schema', '@peculiar/asn1-x509', '@peculiar/x509', 'node-forge', 'reflect-metadata'] },
  binaries:   { types: [model], packages: ['tar-stream', 'undici'] },
  host:       { types: [model], packages: ['p-limit', 'ssh2'] },
  migrations: { imports: ['inventory/lifetimes.ts'], types: [model, 'pki/state.ts'] },
  base:       { packages: ['@exodus/bytes', 'leven'] },
}

/** The code that opens `pki/` on disk. Only `state` imports it; the others ask `session.state`. */
export const opensState = 'pki/open.ts'

/** The directories with playbooks, from the top of the repository. violations.ts has their rule. */
export const playbookFolders = ['playbooks', 'docs/examples']
