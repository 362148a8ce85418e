import { exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { suggest, suggestFor } from '#base/suggest.ts'
import { askForInventory, type InitOptions, type Raw } from '#editing/answers.ts'
import { readBinariesOption, withBinaries } from '#editing/binaries-option.ts'
import { createInventory, newInventoryPath } from '#editing/create.ts'
import { offeredState, stateAdvice } from '#editing/offer-state.ts'
import type { RunEvent } from '#engine/events.ts'
import { recommendedRelease } from '#etcd/releases/named-releases.ts'
import { nameProblem } from '#inventory/names.ts'
import { examineInventory } from '#inventory/resolve.ts'
import { withDialog } from '#session/dialog.ts'
import { toExitCode } from '#session/print-error.ts'
import { jsonText } from '#ui/json.ts'
import { remarkLine } from '#ui/text.ts'
import { compareSurvey } from './differences/differences.ts'
import { authNotes, refuseWrongPassword, readRootOption, withAuth } from './inventory/auth-of.ts'
import { inventoryOf, adoptedInventoryText } from './inventory/inventory-of.ts'
import { usableInventory } from './inventory/valid-inventory.ts'
import { examineHosts } from './obstacles/examine-hosts.ts'
import { expiredPeers } from './obstacles/expired-peers.ts'
import { hostNotes } from './obstacles/host-obstacles.ts'
import { needLines, unmetNeeds } from './obstacles/needs.ts'
import { obstaclesTo } from './obstacles/obstacles.ts'
import { gapsOf, managedInventory, managedJson, managedLines } from './own/inventory.ts'
import { surveyManaged, type ManagedSurvey } from './own/survey.ts'
import { adoptJson, reportLines, type AdoptJson } from './report.ts'
import { withReachedHosts, type ContactedHost } from './survey/reach-hosts.ts'
import { surveyCluster, type ClusterSurvey, type ClusterSurveyContext } from './survey/survey.ts'

export interface InspectOptions extends Pick<
  InitOptions,
  'cluster' | 'state' | 'sshUser' | 'sshPort' | 'sshKey' | 'sshSudo' | 'json' | 'verbose' | 'yes' | 'acceptNewHostKeys'
> {
  out?: string
  /** `NAME=ADDRESS,…`: the SSH addresses of members. */
  nodes?: string
  port?: number
  binaries?: string
  /** `prompt`, `env:NAME` or `file:PATH`. */
  rootPassword?: string
}

/**
 * Runs `adopt ADDRESS`: reads a running cluster and writes its inventory. The cluster is unmanaged if another tool has
 * set it up, and managed if etcd-deploy has, but its inventory is lost. Changes nothing on the hosts.
 */
export function inspect(addresses: readonly string[], options: InspectOptions): Promise<ExitCode> {
  return toExitCode(options, () =>
    withDialog(options, async ({ ask, reveal, signal }) => {
      const file = await newInventoryPath(options.out)
      // From here on, the commands that messages suggest name the new inventory.
      suggestFor(options.out)
      // Keep the line's indentation.
      const print = (line: string): void => void process.stderr.write(`${/^ */.exec(line)?.[0]}${remarkLine(line)}\n`)
      const ssh = await sshFromOptions(addresses, options, file)
      const binaries = await readBinariesOption(options.binaries, file)
      const auth = await readRootOption(options.rootPassword, file, reveal)
      // The inventory's `state` option keeps a copy of this machine's files for the cluster on the hosts. `adopt` does
      // not ask about it: either `--state` sets it, or the report suggests it.
      const stateKey = await offeredState(options, undefined, print)
      const context: ClusterSurveyContext = {
        command: 'adopt',
        options,
        emit: (event: RunEvent) => {
          if (event.type === 'warning') print(`! ${event.host === undefined ? '' : `${event.host}: `}${event.message}`)
          else if (event.type === 'command' && options.verbose === true)
            print(`${event.host}: ${event.what}, ${event.durationMs} ms`)
        },
        ask,
        reveal,
        signal,
        file,
        ssh,
        binaries,
        auth,
        places: parseNodeAddresses(options.nodes),
        port: options.port,
      }
      const { json, lines } = await withReachedHosts(addresses, context, async (hosts) => {
        const managedSurvey = await surveyManaged(hosts, addresses, context, options.cluster)
        if (managedSurvey !== undefined) return writeManagedInventory(managedSurvey, context, stateKey)
        return writeUnmanagedInventory(
          await surveyCluster(hosts, addresses, context),
          hosts,
          context,
          stateKey,
          options.cluster,
        )
      })
      if (options.json === true) process.stdout.write(`${jsonText(json)}\n`)
      else
        for (const line of [...lines, stateAdvice(stateKey), ...nextLines(options, json.obstacles.length)]) print(line)
      return exitCode.done
    }),
  )
}

interface Written {
  json: AdoptJson
  /** The report for a person. */
  lines: string[]
}

/**
 * Writes the inventory, and reports what `adopt --convert` would change when it takes the members over (`differences`),
 * and what prevents that (`obstacles`).
 */
async function writeUnmanagedInventory(
  survey: ClusterSurvey,
  hosts: ReadonlyMap<string, ContactedHost>,
  { file, ssh, auth, binaries, emit, signal }: ClusterSurveyContext,
  stateKey: Raw,
  name: string | undefined,
): Promise<Written> {
  refuseWrongPassword(survey)
  const baseInventory = inventoryOf(survey, { cluster: name ?? suggestClusterName(survey), ssh })
  const draft = withBinaries(withAuth(baseInventory, survey, auth), binaries)
  const { raw, cluster } = usableInventory({ ...draft, ...stateKey }, file)
  const compared = [compareSurvey(cluster, survey), await examineHosts(cluster, survey, hosts, { emit, signal })]
  const originComment = `Written by etcd-deploy adopt from the running cluster ${survey.clusterId}.`
  await createInventory(file, adoptedInventoryText(raw, originComment), cluster)
  const needs = unmetNeeds(survey, new Date())
  const differences = compared.flatMap((each) => each.differences)
  const etcds = new Map(survey.members.flatMap(({ entry, etcd }) => (etcd ? [[entry.name, etcd]] : [])))
  const obstacles = [
    ...compared.flatMap((each) => each.obstacles),
    ...expiredPeers(etcds, { memberCount: survey.members.length }, new Date()),
  ]
  const json = { ...adoptJson(survey, [...obstaclesTo(survey, new Date()), ...obstacles], file, differences), needs }
  const notes = hostNotes(etcds)
  return { json, lines: [...reportLines(survey, json), ...authNotes(survey, auth), ...needLines(needs), ...notes] }
}

async function writeManagedInventory(
  survey: ManagedSurvey,
  { file, ssh, auth, binaries }: ClusterSurveyContext,
  stateKey: Raw,
): Promise<Written> {
  const { raw, cluster } = usableInventory(
    { ...withBinaries(managedInventory(survey, ssh, auth), binaries), ...stateKey },
    file,
  )
  const gaps = gapsOf(survey, raw, auth)
  await createInventory(
    file,
    adoptedInventoryText(raw, 'Written by etcd-deploy adopt from the files on the hosts.', true),
    cluster,
  )
  const json = managedJson(survey, file, gaps)
  return { json, lines: managedLines(survey, json) }
}

function nextLines({ out }: InspectOptions, obstacleCount: number): string[] {
  const convert = suggest`adopt --convert`
  return [
    `✔ ${out ?? 'inventory.ts'}: written; nothing was changed on the hosts`,
    `next: ${suggest`status`}, then ${obstacleCount === 0 ? convert : `remove the obstacles above, then ${convert}`}`,
  ]
}

/**
 * Builds the inventory's `ssh` from the flags that `init` has too. It lets the code of `init` build a whole inventory
 * without questions, with placeholders for the other keys, and keeps only `ssh`.
 */
async function sshFromOptions(addresses: readonly string[], options: InspectOptions, file: string): Promise<unknown> {
  const [, login, host] = /^(.+)@(.+)$/m.exec(addresses.join('\n')) ?? []
  if (login !== undefined)
    throw usageError(`${login}@${host} is not an address`, `name the user separately: ${host} --ssh-user ${login}`)
  for (const address of [...addresses, ...parseNodeAddresses(options.nodes).values()]) refusePort(address)
  const raw = await askForInventory(
    { ...options, cluster: 'found', etcd: recommendedRelease, nodes: addresses.join(' '), tls: 'mutual' },
    {
      file,
      ask: undefined,
      problemsOf: (some) => {
        const examined = examineInventory(some, { file, connects: true })
        return examined.kind === 'wrong' ? examined.problems : []
      },
      print: () => {},
    },
  )
  return raw['ssh']
}

function refusePort(address: string): void {
  const [, host, port] = /^([^:]+|\[.*\]):(\d+)$/.exec(address) ?? []
  if (host === undefined) return
  throw usageError(`${address} is not an address`, [
    `for the SSH port of all hosts, give --ssh-port ${port}; for the client port of etcd, --port ${port}`,
    'if the SSH ports differ, give each host a Host entry with its HostName and Port in ~/.ssh/config, and use these names',
  ])
}

function parseNodeAddresses(text = ''): ReadonlyMap<string, string> {
  return new Map(
    text.split(/[\s,]+/).flatMap((word): [string, string][] => {
      if (word === '') return []
      const [, name, address] = /^([^=]+)=(.+)$/.exec(word) ?? []
      if (name === undefined || address === undefined)
        throw usageError(`--nodes: ${JSON.stringify(word)} is not NAME=ADDRESS`)
      return [[name, address]]
    }),
  )
}

/** A short name that tells what uses the cluster. It appears in the names of the unit and its account. */
function suggestClusterName({ members }: ClusterSurvey): string {
  const [first] = members.flatMap(({ etcd }) => etcd ?? [])
  const token = first?.settings['initial-cluster-token'] ?? ''
  const isKubernetes =
    first?.starter.kind === 'manifest' || /k8s|kube/.test(`${token} ${first?.settings['cert-file'] ?? ''}`)
  if (isKubernetes) return 'kubernetes'
  // Use the cluster token as the name, unless it is the example from etcd's documentation or random (etcdadm).
  return token !== '' &&
    !/^etcd-cluster|^[\da-f]{8,}$/.test(token) &&
    token.length <= 20 &&
    nameProblem(token) === undefined
    ? token
    : 'main'
}
