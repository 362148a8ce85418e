import { globSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'

import type { ClusterStatus } from '#features/status/model.ts'
import { grpcConnection, type Tls } from '../instruments/grpc.ts'
import { encode } from '../instruments/protobuf.ts'
import type { Run } from '../instruments/run-cli.ts'
import { problemsOf } from '../integration/support/run-events.ts'
import { hostOutput, type NodeName } from '../lab/lab.ts'
import { run } from '../lab/process.ts'
import { membersOf, secretMark } from './model.ts'
import type { World } from './world.ts'

const secrets = `${secretMark}|PRIVATE KEY-----`

/** No run prints a secret, crashes, or fails without advice. */
export function outputProblems(ended: Run): string[] {
  return [
    ...(new RegExp(secrets).test(ended.stdout + ended.stderr) ? ['the output has a secret'] : []),
    ...problemsOf(ended).flatMap(({ message, stack, next = [] }) => {
      if (stack !== undefined) return [stack]
      return next.length === 0 ? [`an error without advice: ${message}`] : []
    }),
  ]
}

/** Nothing opens by itself. This holds after every run, also while members are down. */
export async function openings({ model, clients }: World): Promise<string[]> {
  const tls = await clients.tls('db')
  const problemsByMember = clients.endpoints().map(async ({ name, url }, index) => {
    const problems: string[] = []
    if (model.isAuthOn && (await read(url, tls)) === 'ok') problems.push(`${name} serves a client without a login`)
    for (const revoked of model.revoked.slice(-3))
      if (await isAdmitted(url, { ...tls, ...revoked })) problems.push(`${name} admits a revoked certificate`)
    // A login is expensive, and all members have the same users.
    for (const password of index === 0 ? model.replacedPasswords.slice(-2) : [])
      if ((await logIn(url, tls, password)) === 'ok') problems.push(`${name} accepts a replaced password`)
    return problems
  })
  return (await Promise.all(problemsByMember)).flat()
}

/** Whether the handshake succeeds. etcd may still refuse the request. */
export async function isAdmitted(url: string, tls: Tls): Promise<boolean> {
  return /^ok$|etcdserver:/.test(await read(url, tls))
}

/** The cluster is as last decided, whichever controller has changed it since. */
export async function decisionProblems({ model, clients }: World, status: ClusterStatus): Promise<(string | false)[]> {
  const url = clients.endpoints()[0]?.url ?? ''
  const tls = await clients.tls('db')
  const login = await (model.isAuthOn ? logIn(url, tls, model.secrets.DB_PASSWORD) : read(url, tls))
  const members = status.members.map(({ name, version }) => `${name} ${version}`).toSorted()
  const decided = membersOf(model).map((name) => `${name} ${model.inventory.version}`)
  return [
    login !== 'ok' && `the client db is locked out: ${login}`,
    members.join() !== decided.join() && `the members are ${members.join(', ')} instead of ${decided.join(', ')}`,
  ]
}

export async function hostProblems(world: World, host: NodeName, sinceMs: number): Promise<string[]> {
  const { model, archived } = world
  const count = String(model.inventory.settings?.['snapshot-count'])
  const script = `
    { journalctl -o cat --since @${Math.floor(sinceMs / 1000)}; cat /var/log/etcd-deploy/*; } |
      grep -qE '${secrets}' && echo 'a log has a secret'
    find /etc/etcd* /var/lib/etcd-deploy ! -perm -o=x -type d -prune -o -type f -perm -o=r -exec grep -lE '${secrets}' {} + |
      sed 's/^/all users can read the secret in /'
    grep -rlF -e '${controllerSecrets(world).join('\n')}' /etc/etcd* /var/lib/etcd-deploy /var/backups/etcd /tmp /var/tmp |
      sed 's/^/root can read a passphrase or a CA key in /'
    grep -q 'SNAPSHOT_COUNT=.\\?${count}' /etc/etcd/etcd.env || echo 'snapshot-count is not ${count}'
    grep -rqxF '${model.secrets.COPY_KEY}' /etc/etcd* /var/lib/etcd-deploy || echo 'the secret of the backups is not the last one'
    for timer in etcd-backup etcd-backup-journal; do systemctl -q is-active $timer.timer || echo "$timer.timer is off"; done
    for data in ${archived.get(host)?.join(' ') ?? ''}; do [ -d $data ] || echo "$data was deleted"; done
    find /var/lib/etcd -maxdepth 1 -name 'member.2*'`
  const lines = (await hostOutput(host, script)).split('\n').filter((line) => line !== '')
  const { data = [], problem = [] } = Object.groupBy(lines, (line) => (line.includes(' ') ? 'problem' : 'data'))
  archived.set(host, data)
  return problem.map((line) => `${host}: ${line}`)
}

/** The passphrase, and a line of each CA key. The first line of a key is much the same in all. */
function controllerSecrets({ model, controllers }: World): string[] {
  const keys = globSync(Object.values(controllers).map(({ folder }) => `${folder}/pki/**/*ca.key`))
  return [model.secrets.ETCD_STATE_PASSPHRASE, ...keys.flatMap((key) => readFileSync(key, 'utf8').split('\n')[2] ?? [])]
}

/** Searches the logs of the controllers, and deletes them if they are clean. */
export async function logProblems({ folder }: World): Promise<string[]> {
  const logs = join(folder, 'logs')
  const { code, stdout, stderr } = await run('grep', ['-rlE', secrets, logs])
  if (code !== 1) return [`the search for secrets in the logs: ${stdout}${stderr}`]
  rmSync(logs, { recursive: true })
  return []
}

function read(url: string, tls: Tls): Promise<string> {
  return ask(url, tls, 'KV/Range', encode([1, Buffer.from('/db/')], [7, true]))
}

function logIn(url: string, tls: Tls, password: string): Promise<string> {
  return ask(url, tls, 'Auth/Authenticate', encode([1, Buffer.from('db')], [2, Buffer.from(password)]))
}

/** Uses a new connection. Returns `ok` or the refusal. */
async function ask(url: string, tls: Tls, method: string, request: Buffer): Promise<string> {
  const connection = grpcConnection(url, tls)
  try {
    await connection.call(`/etcdserverpb.${method}`, request, 4000)
    return 'ok'
  } catch (error) {
    return (error as Error).message
  } finally {
    connection.close()
  }
}
