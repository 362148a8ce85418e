import { isDependency, wordsOf } from '#deployed/service/unit-lines.ts'

/** The settings of a unit and its drop-ins, as lines `Key=value`. Each setting is in one of these lists. */
export interface UnitDirectives {
  limits: string[]
  /** One unit or path in each line, without those that every service or our own unit has. */
  dependencies: string[]
  /** What systemd does when the unit ends. */
  actions: string[]
  others: string[]
}

/**
 * `lines` are those of `directives` in unit-files.sh, `after` is the order that systemd has computed, and `unit` is the
 * name of the unit.
 */
export function readDirectives(lines: readonly string[], after = '', unit = ''): UnitDirectives {
  const applied = effective(lines.slice(0, 2000).map((line) => withSpecifiers(line, unit)))
  const { limits = [], dependencies = [], actions = [], others = [] } = Object.groupBy(applied, kindOf)
  // systemd derives the order after its own services, sockets and mounts from other settings.
  const earlier = after.split(' ').filter((name) => /^(?!systemd-)\w[\w:.@-]*\.(service|target)$/.test(name))
  const all = new Set([...dependencies, ...earlier.toSorted().map((name) => `After=${name}`)])
  return {
    // Our unit sets this limit too.
    limits: limits.filter((line) => line !== 'LimitNOFILE=65536'),
    dependencies: [...all].filter((line) => !implied.test(line)),
    actions,
    others,
  }
}

const implied = /^((After|Wants)=(network|network-online|local-fs|sysinit|basic|syslog)|After=time-sync)\.target$/

const limit =
  /^(Memory(Min|Low|High|Max|Limit|SwapMax)|CPU(Affinity|Quota|Weight|Shares)|AllowedCPUs|IOWeight|Slice|Nice|OOMScoreAdjust|(CPU|IO)Scheduling[A-Za-z]+|TasksMax|Limit[A-Z]+|IPAddress(Allow|Deny)|IP(In|E)gressFilterPath|RestrictNetworkInterfaces)=/

function kindOf(line: string): keyof UnitDirectives {
  // Limits and dependencies reach the inventory. A remaining specifier could mean something else in our unit.
  if (limit.test(line) && !/%[a-z]/i.test(line)) return 'limits'
  if (isDependency(line) && /^\w+=[\w/]([\w:.@/+-]|\\x[\da-f]{2}){0,254}$/.test(line)) return 'dependencies'
  return /^(OnFailure|OnSuccess|FailureAction|StartLimitAction)=/.test(line) ? 'actions' : 'others'
}

/** Replaces the specifiers that stand for parts of the unit's name, as our unit has another name. */
function withSpecifiers(line: string, unit: string): string {
  const [, name, prefix = '', instance = ''] = /^(([^@]+)(?:@(.*))?)\.service$/.exec(unit) ?? []
  if (name === undefined) return line
  const parts: Record<string, string> = { n: unit, N: name, p: prefix, i: instance, j: prefix.replace(/.*-/, '') }
  return line.replaceAll(/%(.)/g, (specifier, letter: string) => {
    const escaped = 'PIJ'.includes(letter) && !unit.includes('\\') ? parts[letter.toLowerCase()] : undefined
    return parts[letter] ?? escaped?.replaceAll('-', '/') ?? specifier
  })
}

/** Applies the lines in their order, as systemd's load-fragment.c does. */
function effective(lines: readonly string[]): string[] {
  let result: string[] = []
  for (const line of lines) {
    const [, name, value = ''] = /^(\w+=)(.*)$/s.exec(line) ?? []
    if (name === undefined) continue
    const key = name.replace(/^BindTo=/, 'BindsTo=')
    if (relation.test(key)) result.push(...targetsOf(key, value).map((target) => key + target))
    else if (value === '') result = result.filter((earlier) => !resets(key, earlier))
    else if (isInvalid(line)) continue
    else if (list.test(key)) result.push(line)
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
    ? wordsOf(value).filter((word) => /^[/%]/.test(word))
    : value.split(/[ \t]+/).filter((word) => unitWord.test(word))
  return targets.slice(0, 200)
}

const unitWord = /^[\w:.@\\%-]+\.(service|socket|target|device|mount|automount|swap|timer|path|slice|scope)$|^%\w$/

/** The lines of these settings add up. */
const list =
  /^(IP(Address|\w+Path)|Restrict(Network|Address|FileSystems)|CPUAffinity|AllowedCPUs|Condition|Assert|IO\w+Max|IODevice|DeviceAllow|SocketBind|SystemCall(Filter|Architectures)|SupplementaryGroups|\w*Capabilit|LoadCredential|TemporaryFileSystem|Sockets|(Success|Restart\w+)ExitStatus|(\w+(Paths|Directories)|(Runtime|State|Cache|Logs|Configuration)Directory)=)/

/** Whether an empty value of `key` removes an earlier line. */
function resets(key: string, earlier: string): boolean {
  if (needsValue.test(key) || /^\w+=(yes|no|true|false|on|off)$/i.test(earlier)) return false
  return earlier.startsWith(key) || resetTogether.some((group) => group.test(key) && group.test(earlier))
}

/** systemd ignores an empty value of these settings, and of switches. */
const needsValue = /^(Limit[A-Z]+|Slice|CPUSchedulingPriority|Restart|UMask|\w+Action|\w+Sec|StartLimit\w+)=/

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

/** A unit has no comments after a value, and no quotes around a number. systemd then keeps the earlier value. */
function isInvalid(line: string): boolean {
  if (line.startsWith('Slice=')) return !/^Slice=[\w:.\\%-]+\.slice$/.test(line)
  if (/^\w+PathIsMountPoint=/.test(line)) return !/^\w+=\|?!?[/%]/.test(line)
  return limit.test(line) && !list.test(line) && /[#;"']/.test(line)
}
