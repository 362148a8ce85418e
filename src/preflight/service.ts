import { layoutOf } from '#deployed/layout.ts'
import { memberEnv } from '#deployed/member-env.ts'
import { unitWords } from '#deployed/service/unit-lines.ts'
import { refusalOn, noteOn, type Problem } from '#engine/problem.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import { judgeForeignSetting } from '#etcd/settings/foreign-setting.ts'
import { withProtections } from '#etcd/settings/protections.ts'
import type { Cluster, HostCluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import {
  addedLines,
  externalVariables,
  addedListValues,
  type AddedLine,
  type ExternalVariable,
} from '#observe/foreign/service-environment.ts'
import type { ReachedHost } from '#observe/state.ts'
import { kubeadmProblems, packageProblems } from './packages.ts'

/**
 * Finds systemd settings outside our unit file, such as drop-ins, with which etcd would fail or harm the cluster.
 * "Managed" variables are those that etcd-deploy writes to the member's environment file.
 */
export function serviceProblems(wholeCluster: Cluster, node: Node, hostState: ReachedHost): Problem[] {
  // The same cluster, with the paths of this host.
  const cluster = clusterOn(wholeCluster, node)
  const managedVariables = keptManagedVariables(cluster, node, hostState)
  const layout = layoutOf(cluster)
  const lines = addedLines(hostState.added)
  const findings = [
    ...externalVariables(hostState.added, layout.env).flatMap((variable) => judgeVariable(variable, managedVariables)),
    ...commandFindings(lines, { etcd: layout.etcd, running: hostState.process?.executable, own: managedVariables }),
    ...lines.flatMap((line) => judgeLine(line, cluster)),
    ...droppedFindings(lines, layout.env),
    ...accountFindings(lines, cluster),
  ]
  return [
    ...findings.flatMap((each) => problemsOf(cluster, node, each)),
    ...packageProblems(cluster, node, hostState),
    ...kubeadmProblems(cluster, node, hostState),
  ]
}

/**
 * A setting that is worth reporting, and why. `path` is the file that has it. `what` is the setting as written there,
 * without the rest of its line, which may contain secrets.
 */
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
  // The path is undefined for a variable that `systemctl set-environment` has set.
  const isOutsideDropIns = path === undefined || !/\.service\.d\//.test(path)
  const reload = isOutsideDropIns && path?.includes('system.conf') === true ? 'daemon-reexec' : 'daemon-reload'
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
function keptManagedVariables(
  cluster: HostCluster,
  node: Node,
  hostState: ReachedHost,
): Readonly<Record<string, string>> {
  const architecture = hostState.architecture ?? 'amd64'
  const settings = withProtections(node.settings, cluster.version)
  // The token, the unit and the trusted CAs are only placeholders here.
  const { text } = memberEnv(
    cluster,
    { ...node, settings },
    { state: 'existing', token: '', architecture, unit: '', trust: [] },
  )
  const desired = envValues(text)
  const file = hostState.files.get(layoutOf(cluster).env)?.text
  if (file === undefined) return desired
  const written = envValues(file)
  return Object.fromEntries(Object.entries(desired).filter(([name]) => name in written))
}

function judgeVariable(
  { name, value, path, wins }: ExternalVariable,
  managedVariables: Readonly<Record<string, string>>,
): Finding[] {
  const what = `${name}=${shownValue(name, value)}`
  if (name in managedVariables) {
    // `wins` means that systemd reads the variable after our environment file.
    if (!wins || managedVariables[name] === value) return []
    return [{ path, what, why: 'it replaces the value that the inventory gives to this member' }]
  }
  const judged = judgeForeignSetting(name, value)
  if (judged.kind === 'dangerous') return [{ path, what, why: judged.why }]
  return judged.kind === 'setting' ? [harmlessFinding(path, what, judged.flag)] : []
}

function harmlessFinding(path: string | undefined, what: string, flag: string): Finding {
  const next = `set it there instead: settings: { '${flag}': … }`
  return { path, what, why: 'this setting does not come from the inventory', next, isHarmless: true }
}

/** Hides values that may contain secrets, such as URLs with passwords. */
function shownValue(name: string, value: string): string {
  return /PASSWORD|TOKEN|SECRET|DISCOVERY|USER/.test(name) || /:\/\/[^/]*@/.test(value) ? '[redacted]' : value
}

interface Command {
  /** The path of our etcd. */
  etcd: string
  /** The program that runs now. */
  running: string | undefined
  /** The managed variables. */
  own: Readonly<Record<string, string>>
}

/** Checks the `ExecStart=` lines of drop-ins: they must start our etcd, without harmful or duplicate flags. */
function commandFindings(lines: readonly AddedLine[], { etcd, running, own: managedVariables }: Command): Finding[] {
  // `dropsUnits` means that an empty `ExecStart=` has removed the line of our unit.
  const { added, dropsUnits } = addedListValues(lines, 'ExecStart')
  const [first] = added
  if (first === undefined) {
    const reset = lines.findLast(({ key }) => key === 'ExecStart')
    return reset === undefined ? [] : [finding(reset, 'the unit has no program to start')]
  }
  if (!dropsUnits || added.length > 1)
    return [finding(first, 'systemd refuses a unit with two such lines; an empty ExecStart= must come before')]
  // Remove systemd's prefixes of the command. Split twice, to find the words inside `sh -c 'exec etcd'` too.
  const words = unitWords(first.value.replace(/^[@:!-]+/, '')).flatMap(unitWords)
  const etcdIndex = words.indexOf(etcd)
  if (/^[@:!-]*\+/.test(first.value)) return [finding(first, 'etcd would run as root')]
  // The line may start a wrapper instead. That does no harm if the running process is our etcd.
  if (etcdIndex === -1 && running?.replace(/ \(deleted\)$/, '') !== etcd)
    return [finding(first, `it does not start ${etcd}`)]
  return flagsOf(words.slice(etcdIndex + 1)).flatMap(([flag, value]): Finding[] => {
    const name = `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`
    const flagSetting = { path: first.path, what: `--${flag}=${shownValue(name, value)} in ExecStart=` }
    if (name in managedVariables)
      return [{ ...flagSetting, why: 'the inventory sets this too, and etcd refuses to start with both' }]
    const judged = judgeForeignSetting(flag, value)
    if (judged.kind === 'dangerous') return [{ ...flagSetting, why: judged.why }]
    return judged.kind === 'setting' ? [harmlessFinding(flagSetting.path, flagSetting.what, judged.flag)] : []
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
  if (!hidingKeys.has(key)) return []
  const { data, wal } = cluster.paths
  const listedPaths = unitWords(value).map((word) => word.replace(/^[-+]+/, ''))
  // A bind mount, `SOURCE:TARGET`, hides its target. The other settings begin with the path that they hide.
  const directories = key.startsWith('Bind')
    ? listedPaths.map((word) => word.split(':')[1] ?? '')
    : listedPaths.map((word) => word.split(':')[0] ?? '')
  // Our unit makes the data writable even below a read-only path. So such a path harms only if it is within the data.
  const isHidden = key.startsWith('ReadOnly')
    ? (path: string, directory: string): boolean => isWithin(directory, path)
    : isWithin
  const hiddenDataPath = [data, ...(wal === undefined ? [] : [wal])].find((path) =>
    directories.some((directory) => isHidden(path, directory)),
  )
  return hiddenDataPath === undefined
    ? []
    : [finding(line, `etcd would not see its data in ${hiddenDataPath}, or could not write it`)]
}

const hidingKeys = new Set([
  'TemporaryFileSystem',
  'BindPaths',
  'BindReadOnlyPaths',
  'InaccessiblePaths',
  'InaccessibleDirectories',
  'ReadOnlyPaths',
  'ReadOnlyDirectories',
])

function isWithin(path: string, directory: string): boolean {
  const folder = directory.replace(/\/+$/, '')
  return directory.startsWith('/') && (path === folder || path.startsWith(`${folder}/`))
}

/**
 * Finds drop-ins that take something away: an empty `EnvironmentFile=`, `ExecStartPre=` or `ExecStartPost=`, which
 * removes these lines of our unit, and `UnsetEnvironment=`. `env` is the path of our environment file.
 */
function droppedFindings(lines: readonly AddedLine[], env: string): Finding[] {
  const emptied = (key: string): AddedLine | undefined =>
    lines.findLast((line) => line.key === key && line.value === '')
  const files = addedListValues(lines, 'EnvironmentFile')
  const emptiedFiles = emptied('EnvironmentFile')
  const emptiedDataCheck = emptied('ExecStartPre') ?? emptied('ExecStartPost')
  const readsOurSettings = files.added.some(({ value }) => value.replace(/^-/, '') === env)
  const unset = addedListValues(lines, 'UnsetEnvironment').added.filter(({ value }) =>
    /(^|\s)(ETCD_|DEPLOYED_)/.test(value),
  )
  return [
    ...(emptiedFiles === undefined || readsOurSettings
      ? []
      : [finding(emptiedFiles, `etcd would start without its settings in ${env}`)]),
    ...(emptiedDataCheck === undefined
      ? []
      : [finding(emptiedDataCheck, 'the unit could no longer check that the data exists before etcd starts')]),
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
