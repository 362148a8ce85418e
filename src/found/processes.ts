import { decodeLoosely } from '#base/text-file.ts'
import { unitName, type Starter } from '#etcd/found-member.ts'
import { readLogIds, type LogIds } from '#etcd/log-ids.ts'
import { reportedVersion } from '#etcd/releases/reported-version.ts'
import { sharedWith, taskOf } from './shared-unit.ts'
import { readDirectives } from './unit-directives.ts'

/** A running etcd that another tool or a person has set up, as the script `find-etcd.sh` reports it from the host. */
export interface UnmanagedProcess {
  pid: string
  executable: string
  /** Empty if the program only has etcd built in. */
  version: string
  /** Seconds since its start. */
  upS: number
  /** The directory to which its relative paths refer. */
  cwd: string
  /** `USER:GROUP` */
  account: string
  /** The name of its parent process. */
  parent: string
  /** The prefix under which the host sees the files of its container. Empty if the process runs in no container. */
  root: string
  /** Its data directory, if the host has it at the same path. */
  data: string | undefined
  /** The symbolic links above the directories of its data and its log. */
  links?: readonly { path: string; target: string }[]
  arguments: readonly string[]
  environment: readonly string[]
  /** Its resource limits, and variables of Go such as GOGC, as lines of a unit. */
  tuning: readonly string[]
  /** The units and mounts that its unit waits for, as lines of a unit. */
  dependencies?: readonly string[]
  /** All further lines of its unit. */
  directives?: readonly string[]
  /** The names of all its environment variables, if it has a unit. */
  variables?: readonly string[]
  /** The text of its configuration file. */
  config: string | undefined
  /** Seconds since that file or a file of its CAs was last written. */
  configAgeS?: number | undefined
  /** The names of its variables that set a proxy. */
  proxies?: readonly string[]
  /** What has started the process, such as a systemd unit or a static Pod. */
  starter: Starter
  /** Its database was deleted while it runs. */
  isDeleted: boolean
  /** The path of an etcdctl in its container or on the host. */
  etcdctl: string | undefined
  /** Certificates from the directories of its TLS files and other usual places. Paths are those that the host sees. */
  certificates: readonly { path: string; text: string }[]
  /** The files with private keys, which are not read. */
  keys: readonly string[]
  /** The content of its revocation lists, by the paths in its settings. */
  revocationLists?: readonly { path: string; base64: string }[]
  /** A package or systemd would delete its account. */
  isAccountTransient?: boolean
  /** Even root may not read the process in /proc, so its variables were taken from the files of its unit. */
  isHidden?: boolean
  /** The program is not etcd itself, but has etcd built in. */
  isEmbedded?: boolean
  /** The IDs of its cluster and member, from its write-ahead log. */
  ids?: LogIds | undefined
  /** The text of the manifest of its static Pod. */
  pod?: string
  surroundings?: Surroundings
}

/** What the unit of an etcd does besides running it. */
interface Surroundings {
  /** The units that need it, are ordered after it, or are started by it. */
  related: readonly string[]
  /** Programs that run before or after etcd, such as `ExecStartPre=/bin/mkdir`. */
  hooks: readonly string[]
  /** Programs that run when the unit stops, and may do more than end etcd. */
  stops?: readonly string[]
  hasDynamicUser?: boolean
  /** The directories above the data that other accounts may not enter. */
  closed?: readonly string[]
}

/**
 * Parses the output of `find-etcd.sh`: lines of the form `NAME VALUE`, where each line `process PID` begins a process.
 */
export function readProcesses(output: string): UnmanagedProcess[] {
  const blocks: [string, string][][] = []
  for (const line of output.split('\n')) {
    const space = line.indexOf(' ')
    if (space === -1) continue
    const fact: [string, string] = [line.slice(0, space), line.slice(space + 1)]
    if (fact[0] === 'process') blocks.push([fact])
    else blocks.at(-1)?.push(fact)
  }
  return blocks.map(processOf)
}

/** These lines are copied to the inventory and then to the units of other hosts, so none may run or load a program. */
const tuningLine = new RegExp(
  `^(${[
    'Environment=(GOMAXPROCS|GOGC|GOMEMLIMIT|GODEBUG|SSL_CERT_FILE|SSL_CERT_DIR)=[\\w.,:=/@+-]+$',
    '(Memory|CPU|IO|Limit|IPAddress)[A-Za-z]+=',
    '(AllowedCPUs|Slice|Nice|OOMScoreAdjust|TasksMax|IPIngressFilterPath|IPEgressFilterPath|RestrictNetworkInterfaces)=',
  ].join('|')})`,
)

function processOf(facts: readonly [string, string][]): UnmanagedProcess {
  const allValues = (name: string): string[] => facts.flatMap(([key, value]) => (key === name ? [value] : []))
  const firstValue = (name: string): string => allValues(name)[0] ?? ''
  const config = firstValue('config')
  const { limits, dependencies, actions, others } = readDirectives(
    allValues('directive'),
    firstValue('after'),
    firstValue('unit'),
  )
  return {
    pid: firstValue('process'),
    executable: firstValue('executable').replace(/ \(deleted\)$/, ''),
    version: reportedVersion(firstValue('version')) ?? '',
    upS: Number(firstValue('up')) || 0,
    cwd: firstValue('cwd'),
    account: firstValue('account'),
    parent: firstValue('parent'),
    root: firstValue('root'),
    data: allValues('data')[0],
    links: allValues('link')
      .map((line) => line.split(' '))
      .map(([path = '', target = '']) => ({ path, target })),
    // As in /proc/PID/cmdline: the program comes first, and each word ends with a NUL.
    arguments: decoded(firstValue('arguments')).split('\0').slice(1, -1),
    environment: decoded(firstValue('environment'))
      .split('\n')
      .filter((line) => line !== ''),
    tuning: [...allValues('tuning'), ...limits].filter((line) => tuningLine.test(line)),
    dependencies,
    directives: others,
    variables: allValues('variable'),
    config: config === '' ? undefined : yamlText(config),
    configAgeS: allValues('config-age')
      .map(Number)
      .toSorted((a, b) => a - b)[0],
    proxies: allValues('proxy'),
    starter: starterOf(firstValue, allValues),
    isDeleted: firstValue('deleted') === 'yes',
    etcdctl: allValues('etcdctl')[0],
    certificates: allValues('certificate')
      .map(pathAndContent)
      .map(({ path, base64 }) => ({ path, text: decoded(base64) })),
    keys: allValues('key'),
    revocationLists: allValues('revocations').map(pathAndContent),
    isAccountTransient: firstValue('transient') === 'yes',
    isHidden: firstValue('hidden') === 'yes',
    isEmbedded: firstValue('embedded') === 'yes',
    ids: readLogIds(Buffer.from(firstValue('log'), 'base64')),
    pod: yamlText(firstValue('pod')),
    surroundings: {
      related: allValues('related'),
      stops: [...new Set(allValues('stop'))],
      hooks: [...new Set([...actions, ...allValues('hook')])],
      hasDynamicUser: firstValue('DynamicUser') === 'yes',
      closed: [...new Set(allValues('closed'))],
    },
  }
}

/** Tells from the process's cgroup and systemd's properties what has started it. */
function starterOf(firstValue: (name: string) => string, allValues: (name: string) => string[]): Starter {
  const file = firstValue('FragmentPath')
  const cgroup = firstValue('cgroup')
  const unit = unitName.test(firstValue('unit')) ? firstValue('unit') : ''
  if (cgroup.includes('kubepods')) {
    const [manifest, ...others] = allValues('manifest')
    return manifest !== undefined && others.length === 0 ? { kind: 'manifest', file: manifest } : { kind: 'pod' }
  }
  const isContainer = /(docker|libpod|containerd)[^/]*$|\/docker\/[0-9a-f]+$/.test(cgroup)
  if (unit === '') return { kind: isContainer ? 'container' : 'unknown' }
  // A unit that is not only for etcd is `shared`: stopping it would also stop the other programs.
  const otherPrograms = sharedWith(firstValue('process'), {
    name: unit,
    type: firstValue('Type'),
    mainPid: firstValue('MainPID'),
    tasks: allValues('task').map(taskOf),
    runsContainer: !cgroup.endsWith('.service'),
  })
  if (otherPrograms !== undefined) return { kind: 'shared', name: unit, others: otherPrograms }
  return {
    kind: 'unit',
    name: unit,
    file,
    isPackaged: /^(\/usr)?\/lib\//.test(file),
    isEnabled: firstValue('UnitFileState').startsWith('enabled'),
  }
}

function pathAndContent(value: string): { path: string; base64: string } {
  const space = value.lastIndexOf(' ')
  return { path: value.slice(0, space), base64: value.slice(space + 1) }
}

function decoded(base64: string): string {
  return Buffer.from(base64, 'base64').toString()
}

/** Go's parser of YAML also reads UTF-16, a byte-order mark, and CR as a line end. */
function yamlText(base64: string): string {
  return decodeLoosely(Buffer.from(base64, 'base64')).replaceAll(/\r\n?/g, '\n')
}
