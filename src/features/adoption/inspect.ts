import { exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { suggest, suggestFor } from '#base/suggest.ts'
import { answersOf, type InitOptions, type Raw } from '#editing/answers.ts'
import { createInventory, newInventoryPath } from '#editing/create.ts'
import { offeredState, stateAdvice } from '#editing/offer-state.ts'
import type { RunEvent } from '#engine/events.ts'
import { nameProblem } from '#inventory/names.ts'
import { examineInventory } from '#inventory/resolve.ts'
import { withDialog } from '#session/dialog.ts'
import { toExitCode } from '#session/print-error.ts'
import { jsonText } from '#ui/json.ts'
import { remarkLine } from '#ui/text.ts'
import { compareSurvey } from './differences/differences.ts'
import { authNotes, refuseWrongPassword, rootOf, withAuth } from './inventory/auth-of.ts'
import { binariesOf, withBinaries } from './inventory/binaries-option.ts'
import { inventoryOf, inventoryText } from './inventory/inventory-of.ts'
import { usableInventory } from './inventory/valid-inventory.ts'
import { examineHosts } from './obstacles/examine-hosts.ts'
import { expiredPeers } from './obstacles/expired-peers.ts'
import { hostNotes } from './obstacles/host-obstacles.ts'
import { needLines, needsOf } from './obstacles/needs.ts'
import { obstaclesTo } from './obstacles/obstacles.ts'
import { gapsOf, ownInventory, ownJson, ownLines } from './own/inventory.ts'
import { surveyOwn, type OwnSurvey } from './own/survey.ts'
import { adoptJson, reportLines, type AdoptJson } from './report.ts'
import { withReachedHosts, type Reached } from './survey/reach-hosts.ts'
import { surveyCluster, type Survey, type Surveying } from './survey/survey.ts'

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

/** Reads a running cluster and writes its inventory. Changes nothing on the hosts. */
export function inspect(addresses: readonly string[], options: InspectOptions): Promise<ExitCode> {
  return toExitCode(options, () =>
    withDialog(options, async ({ ask, reveal, signal }) => {
      const file = await newInventoryPath(options.out)
      suggestFor(options.out)
      const print = (line: string): void => void process.stderr.write(`${/^ */.exec(line)?.[0]}${remarkLine(line)}\n`)
      const ssh = await sshOf(addresses, options, file)
      const binaries = await binariesOf(options.binaries, file)
      const auth = await rootOf(options.rootPassword, file, reveal)
      // `adopt` asks no questions here, so shared state is only suggested in the report.
      const stateKey = await offeredState(options, undefined, print)
      const about: Surveying = {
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
        places: placesOf(options.nodes),
        port: options.port,
      }
      const { json, lines } = await withReachedHosts(addresses, about, async (hosts) => {
        const own = await surveyOwn(hosts, addresses, about, options.cluster)
        if (own !== undefined) return writeOwn(own, about, stateKey)
        return writeFound(await surveyCluster(hosts, addresses, about), hosts, about, stateKey, options.cluster)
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

async function writeFound(
  survey: Survey,
  hosts: ReadonlyMap<string, Reached>,
  { file, ssh, auth, binaries, emit, signal }: Surveying,
  stateKey: Raw,
  name: string | undefined,
): Promise<Written> {
  refuseWrongPassword(survey)
  const plain = inventoryOf(survey, { cluster: name ?? nameFor(survey), ssh })
  const found = withBinaries(withAuth(plain, survey, auth), binaries)
  const { raw, cluster } = usableInventory({ ...found, ...stateKey }, file)
  const compared = [compareSurvey(cluster, survey), await examineHosts(cluster, survey, hosts, { emit, signal })]
  const how = `Written by etcd-deploy adopt from the running cluster ${survey.clusterId}.`
  await createInventory(file, inventoryText(raw, how), cluster)
  const needs = needsOf(survey, new Date())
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

async function writeOwn(survey: OwnSurvey, { file, ssh, auth, binaries }: Surveying, stateKey: Raw): Promise<Written> {
  const { raw, cluster } = usableInventory(
    { ...withBinaries(ownInventory(survey, ssh, auth), binaries), ...stateKey },
    file,
  )
  const gaps = gapsOf(survey, raw, auth)
  await createInventory(
    file,
    inventoryText(raw, 'Written by etcd-deploy adopt from the files on the hosts.', true),
    cluster,
  )
  const json = ownJson(survey, file, gaps)
  return { json, lines: ownLines(survey, json) }
}

function nextLines({ out }: InspectOptions, obstacles: number): string[] {
  const convert = suggest`adopt --convert`
  return [
    `✔ ${out ?? 'inventory.ts'}: written; nothing was changed on the hosts`,
    `next: ${suggest`status`}, then ${obstacles === 0 ? convert : `remove the obstacles above, then ${convert}`}`,
  ]
}

/** The SSH settings from the flags that `init` has too. */
async function sshOf(addresses: readonly string[], options: InspectOptions, file: string): Promise<unknown> {
  const [, login, host] = /^(.+)@(.+)$/m.exec(addresses.join('\n')) ?? []
  if (login !== undefined)
    throw usageError(`${login}@${host} is not an address`, `name the user separately: ${host} --ssh-user ${login}`)
  for (const address of [...addresses, ...placesOf(options.nodes).values()]) refusePort(address)
  const raw = await answersOf(
    { ...options, cluster: 'found', etcd: '3.6.18', nodes: addresses.join(' '), tls: 'mutual' },
    {
      file,
      ask: undefined,
      problemsOf: (some) => {
        const found = examineInventory(some, { file, connects: true })
        return found.kind === 'wrong' ? found.problems : []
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

function placesOf(text = ''): ReadonlyMap<string, string> {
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
function nameFor({ members }: Survey): string {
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
