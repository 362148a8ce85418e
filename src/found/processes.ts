import { withoutUtf16 } from '#base/text-file.ts'
import { unitName, type Starter } from '#etcd/found-member.ts'
import { readLogIds, type LogIds } from '#etcd/log-ids.ts'
import { reportedVersion } from '#etcd/releases/reported-version.ts'
import { sharedWith, taskOf } from './shared-unit.ts'
import { readDirectives } from './unit-directives.ts'

/** An etcd that runs on a host, as `find-etcd.sh` reports it. */
export interface FoundProcess {
  pid: string
  executable: string
  /** Empty if the program is not etcd itself, but contains it. */
  version: string
  /** Seconds since its start. */
  upS: number
  /** The directory to which its relative paths refer. */
  cwd: string
  /** `USER:GROUP` */
  account: string
  /** The name of its parent process. */
  parent: string
  /** The path under which the host sees its files. Empty if it is in no container. */
  root: string
  /** Its data directory, if the host has it at the same path. */
  data: string | undefined
  /** The symbolic links above the directories of its data and its log. */
  links?: readonly { path: string; target: string }[]
  arguments: readonly string[]
  environment: readonly string[]
  /** Limits of its unit and of Go, as lines of a unit. */
  tuning: readonly string[]
  /** The units and mounts that its unit waits for, as lines of a unit. */
  dependencies?: readonly string[]
  /** All further lines of its unit. */
  directives?: readonly string[]
  /** The names of all its variables, if it has a unit. */
  variables?: readonly string[]
  /** The text of its configuration file. */
  config: string | undefined
  /** Seconds since that file or a file of its CAs was last written. */
  configAgeS?: number | undefined
  /** The names of its variables that set a proxy. */
  proxies?: readonly string[]
  starter: Starter
  /** Its database was deleted while it runs. */
  isDeleted: boolean
  etcdctl: string | undefined
  /** Certificates beside those in its settings. All paths are those under which the host sees the files. */
  certificates: readonly { path: string; text: string }[]
  /** The files with private keys, which are not read. */
  keys: readonly string[]
  /** The content of its revocation lists, by the paths in its settings. */
  revocationLists?: readonly { path: string; base64: string }[]
  /** A package or systemd would delete its account. */
  isAccountTransient?: boolean
  /** Root may not read the process, so its variables are those in the files of its unit. */
  isHidden?: boolean
  /** The program is not etcd, but contains it. */
  isEmbedded?: boolean
  /** From its write-ahead log. */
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
  /** The directories above the data that other accounts may not pass. */
  closed?: readonly string[]
}

export function readProcesses(output: string): FoundProcess[] {
  const blocks: [string, string][][] = []
  for (const line of output.split('\n')) {
    const end = line.indexOf(' ')
    if (end === -1) continue
    const fact: [string, string] = [line.slice(0, end), line.slice(end + 1)]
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

function processOf(facts: readonly [string, string][]): FoundProcess {
  const all = (name: string): string[] => facts.flatMap(([key, value]) => (key === name ? [value] : []))
  const one = (name: string): string => all(name)[0] ?? ''
  const config = one('config')
  const { limits, dependencies, actions, others } = readDirectives(all('directive'), one('after'), one('unit'))
  return {
    pid: one('process'),
    executable: one('executable').replace(/ \(deleted\)$/, ''),
    version: reportedVersion(one('version')) ?? '',
    upS: Number(one('up')) || 0,
    cwd: one('cwd'),
    account: one('account'),
    parent: one('parent'),
    root: one('root'),
    data: all('data')[0],
    links: all('link')
      .map((line) => line.split(' '))
      .map(([path = '', target = '']) => ({ path, target })),
    arguments: decoded(one('arguments')).split('\0').slice(1, -1),
    environment: decoded(one('environment'))
      .split('\n')
      .filter((line) => line !== ''),
    tuning: [...all('tuning'), ...limits].filter((line) => tuningLine.test(line)),
    dependencies,
    directives: others,
    variables: all('variable'),
    config: config === '' ? undefined : yamlText(config),
    configAgeS: all('config-age')
      .map(Number)
      .toSorted((a, b) => a - b)[0],
    proxies: all('proxy'),
    starter: starterOf(one, all),
    isDeleted: one('deleted') === 'yes',
    etcdctl: all('etcdctl')[0],
    certificates: all('certificate')
      .map(pathAndContent)
      .map(({ path, base64 }) => ({ path, text: decoded(base64) })),
    keys: all('key'),
    revocationLists: all('revocations').map(pathAndContent),
    isAccountTransient: one('transient') === 'yes',
    isHidden: one('hidden') === 'yes',
    isEmbedded: one('embedded') === 'yes',
    ids: readLogIds(Buffer.from(one('log'), 'base64')),
    pod: yamlText(one('pod')),
    surroundings: {
      related: all('related'),
      stops: [...new Set(all('stop'))],
      hooks: [...new Set([...actions, ...all('hook')])],
      hasDynamicUser: one('DynamicUser') === 'yes',
      closed: [...new Set(all('closed'))],
    },
  }
}

function starterOf(one: (name: string) => string, all: (name: string) => string[]): Starter {
  const [file, cgroup] = [one('FragmentPath'), one('cgroup')]
  const unit = unitName.test(one('unit')) ? one('unit') : ''
  if (cgroup.includes('kubepods')) {
    const [manifest, ...others] = all('manifest')
    return manifest !== undefined && others.length === 0 ? { kind: 'manifest', file: manifest } : { kind: 'pod' }
  }
  const isContainer = /(docker|libpod|containerd)[^/]*$|\/docker\/[0-9a-f]+$/.test(cgroup)
  if (unit === '') return { kind: isContainer ? 'container' : 'unknown' }
  const others = sharedWith(one('process'), {
    name: unit,
    type: one('Type'),
    mainPid: one('MainPID'),
    tasks: all('task').map(taskOf),
    runsContainer: !cgroup.endsWith('.service'),
  })
  if (others !== undefined) return { kind: 'shared', name: unit, others }
  return {
    kind: 'unit',
    name: unit,
    file,
    isPackaged: /^(\/usr)?\/lib\//.test(file),
    isEnabled: one('UnitFileState').startsWith('enabled'),
  }
}

function pathAndContent(value: string): { path: string; base64: string } {
  const end = value.lastIndexOf(' ')
  return { path: value.slice(0, end), base64: value.slice(end + 1) }
}

function decoded(base64: string): string {
  return Buffer.from(base64, 'base64').toString()
}

/** Go's parser of YAML also reads UTF-16, a byte-order mark, and CR as a line end. */
function yamlText(base64: string): string {
  const text = withoutUtf16(Buffer.from(base64, 'base64')).toString()
  return text.replace(/^\uFEFF/, '').replaceAll(/\r\n?/g, '\n')
}
