import { z } from 'zod'

import { isRecord } from '#base/is-record.ts'
import type { Settings } from '#etcd/settings/settings.ts'
import { authNameProblem, keyProblem } from './auth-names.ts'
import { intervalProblem, timeoutProblem } from './duration.ts'
import { jumpProblem } from './jump-text.ts'
import { defaultCaYears, longLeafDays } from './lifetimes.ts'
import { accountProblem, dropInProblem, loginProblem, nameProblem, subjectProblem, unitNameProblem } from './names.ts'
import { addressProblem, listenProblem, quoted, sanProblem, sshHostProblem } from './network/address.ts'
import type { Partly } from './partly.ts'
import { hostPathProblem, managedFolderProblem } from './paths/host-path.ts'
import { localPathProblem, mirrorProblem, privateKeyProblem } from './paths/local-path.ts'
import { pathPresets } from './paths/path-presets.ts'
import type { Sections } from './plain-keys.ts'
import { signedKinds, signedKindsProblem, signWithProblem } from './rules/signer.ts'

/**
 * This file has the schema of the inventory, which `schema` at its end puts together. `text` is a string that `problem`
 * checks. Each `…Problem` function returns the message for the user, or undefined if all is well.
 */
const text = (problem: (value: string) => string | undefined) => z.string().check(asCheck(problem))
const integer = (min: number, max: number, unit: string) =>
  z
    .number()
    .check(
      asCheck((value) =>
        Number.isInteger(value) && value >= min && value <= max
          ? undefined
          : `${value} is not ${unit}: use a whole number from ${min} to ${max}`,
      ),
    )

const host = text(sshHostProblem)
const port = integer(1, 65535, 'a port')
const localPath = text(localPathProblem)
const hostPath = text(hostPathProblem)
/** The data directory of an etcd that another tool has set up. It is only compared, so it may contain any character. */
const foundPath = text((path) => (path.startsWith('/') ? undefined : hostPathProblem(path)))
const account = text(accountProblem)
const sha256 = text((value) => (/^[0-9a-f]{64}$/i.test(value) ? undefined : 'is not a SHA-256: 64 hex digits'))
const sans = z.array(text(sanProblem))
const listen = z.union([
  text(listenProblem),
  z.array(text(listenProblem)).check(asCheck((list) => (list.length === 0 ? 'is empty' : undefined))),
])
const duration = z.union([z.number(), z.string()]).check(asCheck(timeoutProblem))
/**
 * Flags of etcd. This only checks that their values are JSON; rules/settings.ts checks each for the version of etcd.
 */
const settings = z
  .custom<Settings>(isRecord, "write etcd's flags in braces, for example { 'quota-backend-bytes': '8GiB' }")
  .check(({ value, issues }) => {
    for (const [key, one] of Object.entries(value)) {
      if (!isData(one))
        issues.push({ code: 'custom', path: [key], message: 'is not a valid value for a flag of etcd', input: value })
    }
  })

const secret = z.union(
  [
    z.literal('prompt'),
    z.strictObject({
      env: text((name) => (/^[A-Za-z_]\w*$/.test(name) ? undefined : 'is not a valid variable name')),
    }),
    z.strictObject({ file: localPath }),
  ],
  "never write a secret in the inventory: use 'prompt', { env: 'NAME' } or { file: 'path' }",
)

/** The source of a secret that a timer uses. `'prompt'` is not allowed, because timers run unattended. */
const storedSecret = z.union(
  [
    z.strictObject({ env: text((name) => (/^[A-Za-z_]\w*$/.test(name) ? undefined : 'is not a valid variable name')) }),
    z.strictObject({ file: localPath }),
  ],
  "never write a secret in the inventory: use { env: 'NAME' } or { file: 'path' }",
)

const login = {
  port: port.exactOptional(),
  user: text(loginProblem).exactOptional(),
  key: z.union([text(privateKeyProblem), z.array(text(privateKeyProblem))]).exactOptional(),
  password: secret.exactOptional(),
  passphrase: secret.exactOptional(),
  agent: z.union([z.boolean(), localPath]).exactOptional(),
  config: z.union([localPath, z.literal(false)], 'write a file, or false for none').exactOptional(),
  knownHosts: z.union([localPath, z.array(localPath)]).exactOptional(),
}
const jump = z.union([text(jumpProblem), z.strictObject({ host, ...login })], "write 'user@host:port' or a record")

const nodeSsh = z.strictObject({
  transport: z.enum(['ssh2', 'openssh']).exactOptional(),
  host: host.exactOptional(),
  ...login,
  jump: z
    .union(
      [z.literal(false), ...jump.options, z.array(jump)],
      "write 'user@host:port', a record, a list of them, or false",
    )
    .exactOptional(),
  sudo: z
    .union([z.boolean(), z.strictObject({ password: secret })], 'write true, false or { password }')
    .exactOptional(),
  timeouts: z
    .strictObject({
      connect: duration.exactOptional(),
      command: duration.exactOptional(),
      start: duration.exactOptional(),
    })
    .exactOptional(),
})

const node = z.strictObject({
  address: text(addressProblem).exactOptional(),
  zone: text(nameProblem).exactOptional(),
  peer: z
    .strictObject({
      address: text(addressProblem).exactOptional(),
      port: port.exactOptional(),
      listen: listen.exactOptional(),
    })
    .exactOptional(),
  client: z
    .strictObject({
      address: text(addressProblem).exactOptional(),
      port: port.exactOptional(),
      listen: listen.exactOptional(),
      loopback: z.union([z.boolean(), z.literal('http')], "write true, false or 'http'").exactOptional(),
      advertise: z
        .union([
          text(addressProblem),
          z.array(text(addressProblem)).check(asCheck((list) => (list.length === 0 ? 'is empty' : undefined))),
        ])
        .exactOptional(),
    })
    .exactOptional(),
  sans: sans.exactOptional(),
  ssh: nodeSsh.exactOptional(),
  settings: settings.exactOptional(),
  paths: z
    .strictObject({ data: hostPath.exactOptional(), wal: hostPath.exactOptional(), found: foundPath.exactOptional() })
    .exactOptional(),
})

const binariesSource = z.union(
  [
    z.enum(['official', 'source']),
    z.strictObject({ mirror: text(mirrorProblem), sha256: sha256.exactOptional() }),
    z.strictObject({ file: localPath, sha256: sha256.exactOptional() }),
    z.strictObject({ folder: localPath }),
    z.strictObject({ installed: hostPath }),
  ],
  "write one of 'official', 'source', { mirror }, { file }, { folder }, { installed }",
)
const byArchitecture = z
  .strictObject({
    amd64: binariesSource.exactOptional(),
    arm64: binariesSource.exactOptional(),
    ppc64le: binariesSource.exactOptional(),
    s390x: binariesSource.exactOptional(),
  })
  .check(asCheck((record) => (Object.keys(record).length === 0 ? 'is empty' : undefined)))
const binaries = z.union(
  [...binariesSource.options, byArchitecture],
  "write one of 'official', 'source', { mirror }, { file }, { folder }, { installed }, or one for each architecture",
)

const subject = {
  organization: text(subjectProblem(64)).exactOptional(),
  organizationalUnit: text(subjectProblem(64)).exactOptional(),
  country: text((code) =>
    /^[A-Z]{2}$/.test(code) ? undefined : `${quoted(code)} is not a country: two capital letters`,
  ).exactOptional(),
  province: text(subjectProblem(128)).exactOptional(),
  locality: text(subjectProblem(128)).exactOptional(),
}
const days = integer(1, 36_500, 'a number of days')

const commandWords = z.array(text((word) => (/\p{Cc}/u.test(word) ? 'contains control characters' : undefined)))

const machine = z.union(
  [
    text((value) => (value.includes(',') ? 'write each machine as an entry of its own' : jumpProblem(value))),
    nodeSsh.extend({ host }),
  ],
  "write the name of a node, 'user@host:port', or a record with host and other keys of ssh",
)
/** Where etcd-deploy copies a client's certificate, and the command that makes the client load it. */
const deliver = z.strictObject({
  // May be empty, because `member remove` deletes its node from the list.
  to: z.array(machine),
  directory: hostPath,
  owner: z
    .union([account, integer(0, 4_294_967_294, 'a user ID')], 'write the name or the ID of a user')
    .exactOptional(),
  reloadWith: commandWords
    .check(
      asCheck(([program = '']) =>
        /^(\/.*|[^\s-]\S*)$/.test(program)
          ? undefined
          : "write the program and each argument as an entry of its own: ['systemctl', 'reload', 'patroni']",
      ),
    )
    .exactOptional(),
})

/** An external CA. `signWith` is the command that has it sign a request. */
const signer = z.strictObject({
  ca: localPath,
  signWith: commandWords.check(asCheck(signWithProblem)).exactOptional(),
  for: z.array(z.enum(signedKinds)).check(asCheck(signedKindsProblem)).exactOptional(),
  names: z.enum(['all', 'needed']).exactOptional(),
  timeout: duration.exactOptional(),
})

const tls = z.strictObject({
  mode: z.enum(['mutual', 'server', 'off']).exactOptional(),
  clientCertAuth: z.boolean().exactOptional(),
  ipAddresses: z.boolean().exactOptional(),
  revoked: z.array(text(serialProblem)).exactOptional(),
  key: z.enum(['ecdsa-p256', 'ecdsa-p384', 'rsa-2048', 'rsa-3072', 'rsa-4096']).exactOptional(),
  subject: z.strictObject(subject).exactOptional(),
  sans: sans.exactOptional(),
  certificates: z.enum(['each', 'shared']).exactOptional(),
  leafDays: days.exactOptional(),
  caYears: integer(1, 100, 'a number of years').exactOptional(),
  clients: z
    .record(
      text(nameProblem),
      z.strictObject({
        cn: z.union([text(subjectProblem(64)), z.literal(false)]),
        days: days.exactOptional(),
        ...subject,
        deliver: deliver.exactOptional(),
      }),
    )
    .exactOptional(),
  pki: z.strictObject({ dir: localPath.exactOptional(), passphrase: secret.exactOptional() }).exactOptional(),
  signer: signer.exactOptional(),
})

const paths = z.union(
  [
    z.enum(pathPresets),
    z.strictObject({
      bin: hostPath.exactOptional(),
      config: hostPath.exactOptional(),
      data: hostPath.exactOptional(),
      wal: hostPath.exactOptional(),
      wrapper: hostPath.exactOptional(),
    }),
  ],
  `write ${pathPresets.map((preset) => `'${preset}'`).join(' or ')} to use one directory for everything, or { bin, config, data, wal, wrapper }`,
)

const service = z.strictObject({
  name: text(unitNameProblem).exactOptional(),
  user: account.exactOptional(),
  group: account.exactOptional(),
  adminGroup: account.exactOptional(),
  gomaxprocs: integer(1, 1024, 'a number of threads').exactOptional(),
  dropIn: z.array(text(dropInProblem)).exactOptional(),
})

const interval = (min: string, max: string) => text((value) => intervalProblem(value, min, max))
const backupCount = integer(0, 10_000, 'a number of backups').exactOptional()
const backup = z.strictObject({
  every: interval('10m', '90d').exactOptional(),
  keep: z
    .strictObject({
      last: integer(1, 10_000, 'a number of backups').exactOptional(),
      daily: backupCount,
      weekly: backupCount,
    })
    .exactOptional(),
  test: z.union([interval('10m', '90d'), z.literal(false)]).exactOptional(),
  journal: interval('1m', '1h').exactOptional(),
  directory: text((path) => hostPathProblem(path) ?? managedFolderProblem(path, 'data')).exactOptional(),
  metricsDirectory: text(hostPathProblem).exactOptional(),
  copyWith: commandWords
    .check(
      asCheck((words) => {
        if (words.length === 0) return 'is empty: name the program and its arguments'
        return words.some((word) => /\{(file|directory)\}/.test(word))
          ? undefined
          : 'contains neither {file}, the path of the backup, nor {directory}'
      }),
    )
    .exactOptional(),
  secrets: z.record(text(nameProblem), storedSecret).exactOptional(),
})

const someKey = text((key) => (key === '' ? "is empty: the prefix '' stands for all keys" : keyProblem(key)))
const keys = z.array(
  z.union(
    [
      text(keyProblem),
      z.strictObject({ key: someKey }),
      z
        .strictObject({ from: someKey, to: someKey.exactOptional() })
        .check(
          asCheck(({ from, to }) =>
            to === undefined || Buffer.compare(Buffer.from(from), Buffer.from(to)) < 0
              ? undefined
              : 'contains no key: to must sort after from',
          ),
        ),
    ],
    "write a prefix such as '/service/', { key: '/one' } or { from: 'a', to: 'b' }",
  ),
)
const authName = text(authNameProblem)
const auth = z.strictObject({
  tokenTtl: interval('1m', '365d').exactOptional(),
  root: z.strictObject({ password: secret }).exactOptional(),
  roles: z
    .record(
      authName,
      z.strictObject({ read: keys.exactOptional(), write: keys.exactOptional(), readWrite: keys.exactOptional() }),
    )
    .exactOptional(),
  users: z
    .record(
      authName,
      z.strictObject({
        roles: z.array(authName),
        password: z
          .union(
            [...secret.options, z.literal('keep')],
            "never write a secret in the inventory: use 'prompt', { env: 'NAME' }, { file: 'path' } or 'keep'",
          )
          .exactOptional(),
      }),
    )
    .exactOptional(),
})

/**
 * The keys of an inventory, with checks for each value by itself. rules/ checks whether values are valid together.
 * @internal The published types must not need zod.
 */
export const schema = z.strictObject({
  cluster: text(nameProblem),
  version: z.string(),
  nodes: z
    .record(text(nameProblem), node)
    .check(
      asCheck((nodes) => (Object.keys(nodes).length === 0 ? 'is empty: a cluster has at least one member' : undefined)),
    ),
  leaderZone: text(nameProblem).exactOptional(),
  ssh: nodeSsh.extend({ concurrency: integer(1, 100, 'a number of hosts').exactOptional() }).exactOptional(),
  binaries: binaries.exactOptional(),
  settings: settings.exactOptional(),
  metricsPort: integer(1024, 65535, 'a port').exactOptional(),
  tls: tls.exactOptional(),
  paths: paths.exactOptional(),
  service: service.exactOptional(),
  backup: z
    .union([backup, z.literal(false)], "write a record such as { every: '1h' }, or false for none")
    .exactOptional(),
  auth: auth.exactOptional(),
  state: z.strictObject({ passphrase: secret }).exactOptional(),
})

/**
 * The defaults for keys that an inventory leaves out. They are not part of `schema`, so that a command that edits the
 * inventory does not write them into the file.
 */
export const defaults = {
  inventory: {},
  node: {},
  tls: { mode: 'mutual', key: 'ecdsa-p256', certificates: 'each', leafDays: longLeafDays, caYears: defaultCaYears },
  service: { name: 'etcd', user: 'etcd', group: 'etcd', adminGroup: 'etcd-admin', dropIn: [] },
  backup: { keep: { last: 8, daily: 14, weekly: 8 } },
  auth: {},
} satisfies Partly<Sections>

function serialProblem(serial: string): string | undefined {
  if (/^[\da-f]+(:[\da-f]{2})*$/i.test(serial)) return undefined
  return `${quoted(serial)} is not a serial number: write it in hex, as openssl x509 -noout -serial prints it`
}

function asCheck<T>(problem: (value: T) => string | undefined): z.core.CheckFn<T> {
  return (payload) => {
    const message = problem(payload.value)
    if (message !== undefined) payload.issues.push({ code: 'custom', message, input: payload.value })
  }
}

function isData(value: unknown): boolean {
  try {
    return JSON.stringify(value) !== undefined
  } catch {
    return false
  }
}
