import { isDependency, unitWords } from '#deployed/service/unit-lines.ts'

/** The settings of a unit and its drop-ins, as lines `Key=value`. Each setting is in one of these lists. */
export interface UnitDirectives {
  /** Limits on memory, CPU, I/O and the network, such as `MemoryMax=`. */
  limits: string[]
  /** One unit or path in each line, without those that every service or the unit of etcd-deploy has anyway. */
  dependencies: string[]
  /** What systemd does when the unit ends. */
  actions: string[]
  others: string[]
}

/**
 * Reads the unit of an etcd that another tool has set up, and sorts the settings that are in effect by kind. `lines`
 * are the `Key=value` lines of the unit and its drop-ins, in their order. `after` is the unit's property `After`, as
 * systemd has computed it, and `unit` is its name.
 */
export function readDirectives(lines: readonly string[], after = '', unit = ''): UnitDirectives {
  const applied = linesInEffect(lines.slice(0, maxLines).map((line) => withSpecifiers(line, unit)))
  const { limits = [], dependencies = [], actions = [], others = [] } = Object.groupBy(applied, kindOf)
  // Skip systemd's own services, and all sockets and mounts: systemd adds those to `After` because of other settings.
  const orderedAfter = after.split(' ').filter((name) => /^(?!systemd-)\w[\w:.@-]*\.(service|target)$/.test(name))
  const allDependencies = new Set([...dependencies, ...orderedAfter.toSorted().map((name) => `After=${name}`)])
  return {
    // The unit of etcd-deploy sets this limit too.
    limits: limits.filter((line) => line !== 'LimitNOFILE=65536'),
    dependencies: [...allDependencies].filter((line) => !implied.test(line)),
    actions,
    others,
  }
}

/** Limits on the size of the input, which comes from a host. */
const maxLines = 2000
const maxTargetsPerLine = 200

/** The dependencies that every service, or the unit of etcd-deploy, has anyway. */
const implied = /^((After|Wants)=(network|network-online|local-fs|sysinit|basic|syslog)|After=time-sync)\.target$/

const limitSetting =
  /^(Memory(Min|Low|High|Max|Limit|SwapMax)|CPU(Affinity|Quota|Weight|Shares)|AllowedCPUs|IOWeight|Slice|Nice|OOMScoreAdjust|(CPU|IO)Scheduling[A-Za-z]+|TasksMax|Limit[A-Z]+|IPAddress(Allow|Deny)|IP(In|E)gressFilterPath|RestrictNetworkInterfaces)=/

function kindOf(line: string): keyof UnitDirectives {
  // Limits and dependencies are copied to the inventory. Exclude lines that still have a specifier, because it could
  // mean something else in the unit of etcd-deploy.
  if (limitSetting.test(line) && !/%[a-z]/i.test(line)) return 'limits'
  if (isDependency(line) && /^\w+=[\w/]([\w:.@/+-]|\\x[\da-f]{2}){0,254}$/.test(line)) return 'dependencies'
  return /^(OnFailure|OnSuccess|FailureAction|StartLimitAction)=/.test(line) ? 'actions' : 'others'
}

/**
 * Replaces the specifiers that stand for parts of the unit's name, because the unit of etcd-deploy may have another
 * name.
 */
function withSpecifiers(line: string, unit: string): string {
  const [, name, prefix = '', instance = ''] = /^(([^@]+)(?:@(.*))?)\.service$/.exec(unit) ?? []
  if (name === undefined) return line
  const parts: Record<string, string> = { n: unit, N: name, p: prefix, i: instance, j: prefix.replace(/.*-/, '') }
  return line.replaceAll(/%(.)/g, (specifier, letter: string) => {
    // %P, %I and %J are the unescaped forms of %p, %i and %j, in which `-` stands for `/`. If the name has other
    // escapes, they are not replaced.
    const toUnescape = 'PIJ'.includes(letter) && !unit.includes('\\') ? parts[letter.toLowerCase()] : undefined
    return parts[letter] ?? toUnescape?.replaceAll('-', '/') ?? specifier
  })
}

/** Applies the lines in their order, as systemd's load-fragment.c does. */
function linesInEffect(lines: readonly string[]): string[] {
  let result: string[] = []
  for (const line of lines) {
    const [, name, value = ''] = /^(\w+=)(.*)$/s.exec(line) ?? []
    if (name === undefined) continue
    const key = name.replace(/^BindTo=/, 'BindsTo=')
    if (relation.test(key)) result.push(...targetsOf(key, value).map((target) => key + target))
    else if (value === '') result = result.filter((earlier) => !resets(key, earlier))
    else if (isInvalid(line)) continue
    else if (additiveSetting.test(key)) result.push(line)
    else result = [...result.filter((earlier) => !earlier.startsWith(key)), line]
  }
  return result
}

/** These settings name other units or mounts. They add up, and an empty value does not reset them. */
const relation =
  /^(After|Before|Wants|Requires|Requisite|BindsTo|PartOf|Upholds|Conflicts|On(Failure|Success)|Propagates\w+To|\w+PropagatedFrom|JoinsNamespaceOf|\w+MountsFor)=/

/** systemd skips each word that is no unit or no absolute path, such as those of a comment after the value. */
function targetsOf(key: string, value: string): string[] {
  const targets = key.endsWith('MountsFor=')
    ? unitWords(value).filter((word) => /^[/%]/.test(word))
    : value.split(/[ \t]+/).filter((word) => unitWord.test(word))
  return targets.slice(0, maxTargetsPerLine)
}

const unitWord = /^[\w:.@\\%-]+\.(service|socket|target|device|mount|automount|swap|timer|path|slice|scope)$|^%\w$/

/** The lines of these settings add up. */
const additiveSetting =
  /^(IP(Address|\w+Path)|Restrict(Network|Address|FileSystems)|CPUAffinity|AllowedCPUs|Condition|Assert|IO\w+Max|IODevice|DeviceAllow|SocketBind|SystemCall(Filter|Architectures)|SupplementaryGroups|\w*Capabilit|LoadCredential|TemporaryFileSystem|Sockets|(Success|Restart\w+)ExitStatus|(\w+(Paths|Directories)|(Runtime|State|Cache|Logs|Configuration)Directory)=)/

/** Whether an empty value of `key` removes an earlier line. */
function resets(key: string, earlier: string): boolean {
  if (needsValue.test(key) || /^\w+=(yes|no|true|false|on|off)$/i.test(earlier)) return false
  return earlier.startsWith(key) || resetTogether.some((group) => group.test(key) && group.test(earlier))
}

/** systemd ignores an empty value of these settings, as it does for a boolean one. */
const needsValue = /^(Limit[A-Z]+|Slice|CPUSchedulingPriority|Restart|UMask|\w+Action|\w+Sec|StartLimit\w+)=/

/** An empty value of one setting in a group resets the whole group. */
const resetTogether = [
  /^Condition/,
  /^Assert/,
  /^IOScheduling/,
  /^CPUScheduling(Policy|Priority)=/,
  /^Bind(ReadOnly)?Paths=/,
  /^ReadWrite(Paths|Directories)=/,
  /^ReadOnly(Paths|Directories)=/,
  /^Inaccessible(Paths|Directories)=/,
]

/**
 * Whether systemd rejects the value and keeps the earlier one, as it does for a comment after a value or quotes around
 * a number.
 */
function isInvalid(line: string): boolean {
  if (line.startsWith('Slice=')) return !/^Slice=[\w:.\\%-]+\.slice$/.test(line)
  if (/^\w+PathIsMountPoint=/.test(line)) return !/^\w+=\|?!?[/%]/.test(line)
  return limitSetting.test(line) && !additiveSetting.test(line) && /[#;"']/.test(line)
}
