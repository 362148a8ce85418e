import { z } from 'zod'

import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import type { Host, Script } from '#host/host.ts'
import { accesses } from '#inventory/auth-names.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { lacksLogin } from '#observe/login.ts'
import { isHealthy, isLeader } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { refuseWithoutLogin } from '#preflight/etcd-auth.ts'
import type { Permission } from './permissions.ts'

/** The users and roles that etcd has. */
export interface CurrentAuth {
  isOn: boolean
  /** Rises with each change of a user or role. etcd shows it from 3.5 on. */
  revision?: number
  /** In decimal. Empty for a cluster that does not exist yet. */
  clusterId: string
  /** The roles of each user. */
  users: ReadonlyMap<string, readonly string[]>
  roles: ReadonlyMap<string, readonly Permission[]>
}

/**
 * Chooses a healthy member for requests about users. It prefers the leader, as every such request goes through raft.
 */
export function memberForAuth(cluster: Cluster, observed: ObservedState): Node | undefined {
  const healthy = cluster.nodes.flatMap((node) => {
    const hostState = reached(observed, node.name)
    return hostState !== undefined && isHealthy(hostState) ? [{ node, leads: isLeader(hostState) }] : []
  })
  return (healthy.find(({ leads }) => leads) ?? healthy[0])?.node
}

/** Like `memberForAuth`, but throws if there is none, or if etcd-deploy cannot log in to it. */
export function needMemberForAuth(cluster: Cluster, observed: ObservedState): Node {
  const node = memberForAuth(cluster, observed)
  const hostState = node && reached(observed, node.name)
  if (hostState === undefined || lacksLogin(hostState)) refuseWithoutLogin(cluster, observed)
  if (node !== undefined) return node
  throw new DeployError({
    message: 'no healthy member was reached, so the users and roles cannot be read',
    next: `to see what is wrong: ${suggest`status`}`,
  })
}

export function readAuthOn({ cluster, connections, signal }: ObserveContext, node: Node): Promise<CurrentAuth> {
  return readAuth(hostOf(connections, node.name), memberAccess(cluster, node), signal)
}

/** Reads etcd's users and roles through one host. `access` has the arguments of use-member.sh. */
export async function readAuth(host: Host, access: readonly string[], signal: AbortSignal): Promise<CurrentAuth> {
  const { stdout, stderr } = await runScript(host, readScript(access), { what: tried, signal, timeoutMs: 120_000 })
  return withOmittedUsersAndRoles(parseAuth(host.name, stdout, stderr), host, access, signal)
}

/** What the script has read. `many`: it has left out the users or the roles, because of their number. */
type ParsedAuth = CurrentAuth & { many: ('user' | 'role')[] }

/** If the script has left out the users or the roles because there are too many, reads them in another way. */
export async function withOmittedUsersAndRoles(
  { many, ...listed }: ParsedAuth,
  host: Host,
  access: readonly string[],
  signal: AbortSignal,
): Promise<CurrentAuth> {
  if (many.length === 0) return listed
  // That takes a request for each user and role, so a run does it only once for each revision.
  const last = lastReadings.get(host)
  if (listed.revision !== undefined && listed.revision === last?.revision && listed.clusterId === last.clusterId)
    return { ...listed, users: last.users, roles: last.roles }
  const { readUsersAndRoles } = await import('./read-many.ts')
  try {
    const currentAuth = { ...listed, ...(await readUsersAndRoles(host, access, many, signal)) }
    lastReadings.set(host, currentAuth)
    return currentAuth
  } catch (error) {
    if (signal.aborted || !(error instanceof DeployError)) throw error
    throw notRead(host.name, error.answered ?? error.message)
  }
}

const lastReadings = new WeakMap<Host, CurrentAuth>()

export function readScript(access: readonly string[]): Script {
  return { text: script, args: access }
}

/**
 * Parses the output of read-auth.sh. Throws unless every answer is complete, as a user that seems to be missing would
 * be created again.
 */
export function parseAuth(host: string, stdout: string, stderr = ''): ParsedAuth {
  const answers = answersIn(stdout)
  const failure = (output: string | undefined): DeployError =>
    notRead(host, lastLine(output) ?? lastLine(stderr) ?? 'no answer')
  const jsonOf = <T>(answer: Answer | undefined, schema: z.ZodType<T>): T => {
    const parsed = schema.safeParse(answer?.isOk === true ? jsonIn(answer.output) : undefined)
    if (parsed.success) return parsed.data
    throw failure(answer?.output)
  }
  const many = (['user', 'role'] as const).filter((kind) => answers.get(`${kind}-list`)?.output === 'many')
  const readAll = <T>(kind: 'user' | 'role', schema: z.ZodType<T>): [string, T][] => {
    const list = answers.get(`${kind}-list`)
    if (list?.isOk !== true) throw failure(list?.output)
    if (many.includes(kind)) return []
    // The list answer is the number of users or roles, and each has a numbered answer of its own.
    return Array.from({ length: Math.min(Number(list.output), answers.size) }, (_, index) => {
      const answer = answers.get(`${kind}-${index + 1}`)
      return [answer?.subject ?? '', jsonOf(answer, schema)]
    })
  }
  const users = new Map(readAll('user', userAnswer).map(([name, { roles }]) => [name, roles]))
  const roles = new Map(readAll('role', roleAnswer).map(([name, { perm }]) => [name, perm]))
  // `auth status` exists only from etcd 3.5 on. Before that, the script tries a wrong login, which fails with
  // "authentication failed" only if authentication is on.
  const state = answers.get('state') ?? answers.get('login')
  // etcdctl has no exit code of its own for a refused login.
  const isRefused = state?.isOk === false && state.output.includes('authentication failed')
  const { enabled: isOn, authRevision: revision } = isRefused ? { enabled: true } : jsonOf(state, stateAnswer)
  // Read the cluster ID as text, as it exceeds the precision of JSON.parse.
  const clusterId = [...answers.values()].map(({ output }) => /"cluster_id":"?(\d+)/.exec(output)?.[1]).find(Boolean)
  return { isOn, ...(revision && { revision }), clusterId: clusterId ?? '', users, roles, many }
}

function notRead(host: string, answered: string): DeployError {
  return new DeployError({
    code: 'auth-not-read',
    message: 'the users and roles of etcd could not be read',
    host,
    tried,
    answered,
    next: `check the member with ${suggest`status`}, then run the same command again`,
  })
}

const tried = 'read the users and roles'
const script = shellFile(import.meta.url, './read-auth.sh')

const bytes = z
  .string()
  .default('')
  .transform((base64) => Buffer.from(base64, 'base64'))
const stateAnswer = z.object({ enabled: z.boolean().default(false), authRevision: z.int().min(0).optional() })
const userAnswer = z.object({ roles: z.array(z.string()).default([]) })
const roleAnswer = z.object({
  perm: z
    .array(
      z
        .object({ permType: z.literal([0, 1, 2]).default(0), key: bytes, range_end: bytes })
        .transform(({ permType, key, range_end: end }): Permission => ({ access: accesses[permType], key, end })),
    )
    .default([]),
})

interface Answer {
  isOk: boolean
  /** The user or role that it is about. */
  subject: string
  output: string
}

/**
 * Splits the output of read-auth.sh into its answers, by name. Each line has a name, such as `user-1`, and a piece of
 * base64. The pieces decode to the exit code of etcdctl, the user or role, and the output.
 */
function answersIn(stdout: string): Map<string, Answer> {
  const tagged = stdout.split('\n').map((line) => line.split(' '))
  return new Map(
    [...Map.groupBy(tagged, ([tag = '']) => tag)].map(([tag, all]) => {
      const decoded = Buffer.from(all.map(([, part = '']) => part).join(''), 'base64').toString()
      const [code, subject = '', ...lines] = decoded.trimEnd().split('\n')
      return [tag, { isOk: code === '0', subject, output: lines.join('\n') }]
    }),
  )
}

/** Finds the JSON answer among the log lines of etcdctl. */
function jsonIn(output: string): unknown {
  try {
    return JSON.parse(output.split('\n').find((line) => line.startsWith('{"header"')) ?? '')
  } catch {
    return undefined
  }
}

function lastLine(text: string | undefined): string | undefined {
  return text?.split('\n').findLast((line) => line.trim() !== '')
}
