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
export interface FoundAuth {
  isOn: boolean
  /** Rises with each change of a user or role. etcd shows it from 3.5 on. */
  revision?: number
  /** In decimal. Empty for a cluster that does not exist yet. */
  clusterId: string
  /** The roles of each user. */
  users: ReadonlyMap<string, readonly string[]>
  roles: ReadonlyMap<string, readonly Permission[]>
}

/** Every request about users goes through raft, so the leader answers it fastest. */
export function memberForAuth(cluster: Cluster, observed: ObservedState): Node | undefined {
  const healthy = cluster.nodes.flatMap((node) => {
    const on = reached(observed, node.name)
    return on !== undefined && isHealthy(on) ? [{ node, leads: isLeader(on) }] : []
  })
  return (healthy.find(({ leads }) => leads) ?? healthy[0])?.node
}

export function needMemberForAuth(cluster: Cluster, observed: ObservedState): Node {
  const node = memberForAuth(cluster, observed)
  const on = node && reached(observed, node.name)
  if (on === undefined || lacksLogin(on)) refuseWithoutLogin(cluster, observed)
  if (node !== undefined) return node
  throw new DeployError({
    message: 'no healthy member was reached, so the users and roles cannot be read',
    next: `to see what is wrong: ${suggest`status`}`,
  })
}

export function readAuthOn({ cluster, connections, signal }: ObserveContext, node: Node): Promise<FoundAuth> {
  return readAuth(hostOf(connections, node.name), memberAccess(cluster, node), signal)
}

/** `access`: the arguments of use-member.sh. */
export async function readAuth(host: Host, access: readonly string[], signal: AbortSignal): Promise<FoundAuth> {
  const { stdout, stderr } = await runScript(host, readScript(access), { what: tried, signal, timeoutMs: 120_000 })
  return withOmittedUsersAndRoles(parseAuth(host.name, stdout, stderr), host, access, signal)
}

/** What the script has read. `many`: it has left out the users or the roles, because of their number. */
type ParsedAuth = FoundAuth & { many: ('user' | 'role')[] }

/** Reads what the script has left out. */
export async function withOmittedUsersAndRoles(
  { many, ...found }: ParsedAuth,
  host: Host,
  access: readonly string[],
  signal: AbortSignal,
): Promise<FoundAuth> {
  if (many.length === 0) return found
  const { readUsersAndRoles } = await import('./read-many.ts')
  try {
    return { ...found, ...(await readUsersAndRoles(host, access, many, signal)) }
  } catch (error) {
    if (signal.aborted || !(error instanceof DeployError)) throw error
    throw notRead(host.name, error.answered ?? error.message)
  }
}

export function readScript(access: readonly string[]): Script {
  return { text: script, args: access }
}

/** Throws unless every answer is complete: a user that seems to be missing would be created again. */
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
  const each = <T>(kind: 'user' | 'role', schema: z.ZodType<T>): [string, T][] => {
    const list = answers.get(`${kind}-list`)
    if (list?.isOk !== true) throw failure(list?.output)
    if (many.includes(kind)) return []
    return Array.from({ length: Math.min(Number(list.output), answers.size) }, (_, index) => {
      const answer = answers.get(`${kind}-${index + 1}`)
      return [answer?.subject ?? '', jsonOf(answer, schema)]
    })
  }
  const users = new Map(each('user', userAnswer).map(([name, { roles }]) => [name, roles]))
  const roles = new Map(each('role', roleAnswer).map(([name, { perm }]) => [name, perm]))
  const state = answers.get('state') ?? answers.get('login')
  // etcdctl has no exit code of its own for a refused login.
  const isRefused = state?.isOk === false && state.output.includes('authentication failed')
  const { enabled: isOn, authRevision: revision } = isRefused ? { enabled: true } : jsonOf(state, stateAnswer)
  // The ID exceeds the precision of JSON.parse.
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
  subject: string
  output: string
}

function answersIn(stdout: string): Map<string, Answer> {
  const tagged = stdout.split('\n').map((line) => line.split(' '))
  return new Map(
    [...Map.groupBy(tagged, ([tag = '']) => tag)].map(([tag, all]) => {
      const whole = Buffer.from(all.map(([, part = '']) => part).join(''), 'base64').toString()
      const [code, subject = '', ...lines] = whole.trimEnd().split('\n')
      return [tag, { isOk: code === '0', subject, output: lines.join('\n') }]
    }),
  )
}

/** Log lines of etcdctl may stand around the answer. */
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
