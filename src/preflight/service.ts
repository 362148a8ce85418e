import { layoutOf } from '#deployed/layout.ts'
import { memberEnv } from '#deployed/member-env.ts'
import { wordsOf } from '#deployed/service/unit-lines.ts'
import { refusalOn, noteOn, type Problem } from '#engine/problem.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import { judgeForeignSetting } from '#etcd/settings/foreign-setting.ts'
import { withProtections } from '#etcd/settings/protections.ts'
import type { Cluster, HostCluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import {
  addedLines,
  givenVariables,
  listOf,
  type AddedLine,
  type GivenVariable,
} from '#observe/foreign/service-environment.ts'
import type { ReachedHost } from '#observe/state.ts'
import { kubeadmProblems, packageProblems } from './packages.ts'

/** Settings outside the unit file, such as drop-ins, with which etcd would fail or harm the cluster. */
export function serviceProblems(all: Cluster, node: Node, on: ReachedHost): Problem[] {
  const cluster = clusterOn(all, node)
  const own = ownVariables(cluster, node, on)
  const at = layoutOf(cluster)
  const lines = addedLines(on.added)
  const found = [
    ...givenVariables(on.added, at.env).flatMap((variable) => judgeVariable(variable, own)),
    ...commandFindings(lines, { etcd: at.etcd, running: on.process?.executable, own }),
    ...lines.flatMap((line) => judgeLine(line, cluster)),
    ...droppedFindings(lines, at.env),
    ...accountFindings(lines, cluster),
  ]
  return [
    ...found.flatMap((each) => problemsOf(cluster, node, each)),
    ...packageProblems(cluster, node, on),
    ...kubeadmProblems(cluster, node, on),
  ]
}

/** `what`: the setting as written in the file, without the rest of its line, which may contain secrets. */
interface Finding {
  path: string | undefined
  what: string
  why: string
  next?: string
  isHarmless?: true
}

function problemsOf({ service }: Cluster, { name }: Node, { path, what, why, next, isHarmless }: Finding): Problem[] {
  const [variable = ''] = what.split('=')
  const where = path ?? "systemd's environment"
  if (isHarmless) return [noteOn(name, { code: 'foreign-setting', message: `${where} sets ${what}: ${why}`, next })]
  const isOfManager = path === undefined || !/\.service\.d\//.test(path)
  const reload = isOfManager && path?.includes('system.conf') === true ? 'daemon-reexec' : 'daemon-reload'
  return refusalOn(name, {
    code: 'foreign-setting',
    message: `${where} sets ${what}: ${why}`,
    tried: `read what systemd gives to ${service.name}.service`,
    next: [
      path === undefined
        ? `on ${name}: systemctl unset-environment ${variable}`
        : `delete this setting from ${path} on ${name}, then run there: systemctl ${reload}`,
      ...(next === undefined ? [] : [next]),
    ],
  })
}

/** The variables in the member's settings file that the next version of the file will still have. */
function ownVariables(cluster: HostCluster, node: Node, on: ReachedHost): Readonly<Record<string, string>> {
  const architecture = on.architecture ?? 'amd64'
  const settings = withProtections(node.settings, cluster.version)
  const { text } = memberEnv(
    cluster,
    { ...node, settings },
    { state: 'existing', token: '', architecture, unit: '', trust: [] },
  )
  const desired = envValues(text)
  const file = on.files.get(layoutOf(cluster).env)?.text
  if (file === undefined) return desired
  const written = envValues(file)
  return Object.fromEntries(Object.entries(desired).filter(([name]) => name in written))
}

function judgeVariable({ name, value, path, wins }: GivenVariable, own: Readonly<Record<string, string>>): Finding[] {
  const what = `${name}=${shown(name, value)}`
  if (name in own) {
    if (!wins || own[name] === value) return []
    return [{ path, what, why: 'it replaces the value that the inventory gives to this member' }]
  }
  const judged = judgeForeignSetting(name, value)
  if (judged.kind === 'dangerous') return [{ path, what, why: judged.why }]
  return judged.kind === 'setting' ? [remark(path, what, judged.flag)] : []
}

function remark(path: string | undefined, what: string, flag: string): Finding {
  const next = `set it there instead: settings: { '${flag}': … }`
  return { path, what, why: 'this setting does not come from the inventory', next, isHarmless: true }
}

/** Hides values that may contain secrets, such as URLs with passwords. */
function shown(name: string, value: string): string {
  return /PASSWORD|TOKEN|SECRET|DISCOVERY|USER/.test(name) || /:\/\/[^/]*@/.test(value) ? '[redacted]' : value
}

interface Command {
  etcd: string
  /** The program that runs now. */
  running: string | undefined
  own: Readonly<Record<string, string>>
}

function commandFindings(lines: readonly AddedLine[], { etcd, running, own }: Command): Finding[] {
  const { added, dropsUnits } = listOf(lines, 'ExecStart')
  const [first] = added
  if (first === undefined) {
    const reset = lines.findLast(({ key }) => key === 'ExecStart')
    return reset === undefined ? [] : [finding(reset, 'the unit has no program to start')]
  }
  if (!dropsUnits || added.length > 1)
    return [finding(first, 'systemd refuses a unit with two such lines; an empty ExecStart= must come before')]
  // Split twice, to find the words inside `sh -c 'exec etcd'` too.
  const words = wordsOf(first.value.replace(/^[@:!-]+/, '')).flatMap(wordsOf)
  const at = words.indexOf(etcd)
  if (/^[@:!-]*\+/.test(first.value)) return [finding(first, 'etcd would run as root')]
  // A wrapper that ends in the right program does no harm.
  if (at === -1 && running?.replace(/ \(deleted\)$/, '') !== etcd) return [finding(first, `it does not start ${etcd}`)]
  return flagsOf(words.slice(at + 1)).flatMap(([flag, value]): Finding[] => {
    const name = `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`
    const says = { path: first.path, what: `--${flag}=${shown(name, value)} in ExecStart=` }
    if (name in own) return [{ ...says, why: 'the inventory sets this too, and etcd refuses to start with both' }]
    const judged = judgeForeignSetting(flag, value)
    if (judged.kind === 'dangerous') return [{ ...says, why: judged.why }]
    return judged.kind === 'setting' ? [remark(says.path, says.what, judged.flag)] : []
  })
}

/** `--name=value`, `--name value` and, for a switch, `--name`. */
function flagsOf(words: readonly string[]): [string, string][] {
  return words.flatMap((word, index): [string, string][] => {
    const [, flag, value] = /^--?([a-z][a-z0-9.-]*)(?:=(.*))?$/.exec(word) ?? []
    if (flag === undefined) return []
    const next = words[index + 1]
    return [[flag, value ?? (next === undefined || next.startsWith('-') ? 'true' : next)]]
  })
}

function finding({ path, key, value }: AddedLine, why: string): Finding {
  return { path, what: `${key}=${value}`, why }
}

/** Settings that hide the data or the other members from etcd. */
function judgeLine(line: AddedLine, cluster: HostCluster): Finding[] {
  const { key, value } = line
  const isOn = /^(1|yes|y|true|t|on)$/i.test(value)
  if (key === 'DynamicUser' && isOn) return [finding(line, 'etcd would run as a user who does not own its data')]
  if (key === 'PrivateNetwork' && isOn) return [finding(line, 'etcd would reach no other member')]
  if (/^Root(Directory|Image)$/.test(key) && value !== '' && value !== '/')
    return [finding(line, 'etcd would not see its data')]
  if (!hiding.has(key)) return []
  const { data, wal } = cluster.paths
  const hidden = wordsOf(value).map((word) => word.replace(/^[-+]+/, ''))
  const places = key.startsWith('Bind')
    ? hidden.map((word) => word.split(':')[1] ?? '')
    : hidden.map((word) => word.split(':')[0] ?? '')
  // The unit makes the data writable again within a path that is read-only.
  const isHidden = key.startsWith('ReadOnly')
    ? (path: string, place: string): boolean => isWithin(place, path)
    : isWithin
  const hides = [data, ...(wal === undefined ? [] : [wal])].find((path) =>
    places.some((place) => isHidden(path, place)),
  )
  return hides === undefined ? [] : [finding(line, `etcd would not see its data in ${hides}, or could not write it`)]
}

const hiding = new Set([
  'TemporaryFileSystem',
  'BindPaths',
  'BindReadOnlyPaths',
  'InaccessiblePaths',
  'InaccessibleDirectories',
  'ReadOnlyPaths',
  'ReadOnlyDirectories',
])

function isWithin(path: string, place: string): boolean {
  const folder = place.replace(/\/+$/, '')
  return place.startsWith('/') && (path === folder || path.startsWith(`${folder}/`))
}

/** Lists of the unit that a drop-in empties, and variables that it removes. */
function droppedFindings(lines: readonly AddedLine[], env: string): Finding[] {
  const emptied = (key: string): AddedLine | undefined =>
    lines.findLast((line) => line.key === key && line.value === '')
  const files = listOf(lines, 'EnvironmentFile')
  const file = emptied('EnvironmentFile')
  const guard = emptied('ExecStartPre') ?? emptied('ExecStartPost')
  const isRead = files.added.some(({ value }) => value.replace(/^-/, '') === env)
  const unset = listOf(lines, 'UnsetEnvironment').added.filter(({ value }) => /(^|\s)(ETCD_|DEPLOYED_)/.test(value))
  return [
    ...(file === undefined || isRead ? [] : [finding(file, `etcd would start without its settings in ${env}`)]),
    ...(guard === undefined
      ? []
      : [finding(guard, 'the unit could no longer check that the data exists before etcd starts')]),
    ...unset.map((line) => finding(line, 'it removes settings of etcd')),
  ]
}

function accountFindings(lines: readonly AddedLine[], { service, paths }: HostCluster): Finding[] {
  const desired = { User: service.user, Group: service.group }
  return Object.entries(desired).flatMap(([key, account]) => {
    const line = lines.findLast((each) => each.key === key)
    if (line === undefined || line.value === account) return []
    return [finding(line, `${paths.data} belongs to ${service.user}:${service.group}, so etcd must run as ${account}`)]
  })
}
