import { quoted } from './network/address.ts'

/** Names of clusters, members and clients must be safe in etcd's flags, in certificates and in file names. */
export function nameProblem(name: string): string | undefined {
  if (name === '') return 'is empty'
  if (name.length > 63) return `a name has at most 63 characters, this one has ${name.length}`
  if (!/^[A-Za-z0-9]/.test(name)) return `${quoted(name)} does not begin with a letter or digit`
  const odd = /[^A-Za-z0-9._-]/u.exec(name)?.[0]
  return odd === undefined ? undefined : `${quoted(name)} contains ${quoted(odd)}: use only letters, digits, . _ -`
}

/** Accepts names of systemd units, except those with escapes or templates. */
export function unitNameProblem(name: string): string | undefined {
  if (name.endsWith('.service')) return `write ${quoted(name.slice(0, -'.service'.length))}: .service is added`
  return nameProblem(name)
}

/** Accepts names that useradd and groupadd accept on every distribution. */
export function accountProblem(name: string): string | undefined {
  if (/^[a-z_][a-z0-9_-]{0,31}$/.test(name)) return undefined
  return `${quoted(name)} is not a valid user or group name: use lower case letters, digits, _ - (at most 32, no digit first)`
}

/** Allows the unusual user names of directory services, but no leading `-`, which ssh would read as an option. */
export function loginProblem(name: string): string | undefined {
  return /^[^\s\p{Cc}:@/-][^\s\p{Cc}:/]*$/u.test(name) ? undefined : `${quoted(name)} is not a valid user name`
}

const reservedDirectives: [RegExp, string][] = [
  [/^(User|Group)$/, 'set service.user and service.group'],
  [/^(Type|NotifyAccess|BusName|PIDFile)$/, 'etcd notifies systemd when it is ready (sd_notify)'],
  [
    /^(ExecStart|ExecStartPre|ExecStartPost|ExecCondition|RootDirectory|RootImage)$/,
    'the unit starts etcd, and checks its data first',
  ],
  [/^(EnvironmentFile|PassEnvironment|DynamicUser)$/, "set etcd's flags in settings"],
  // An empty UnsetEnvironment= would let the host's proxy through.
  [/^UnsetEnvironment$/, 'the unit removes proxies with it; Environment=NAME= empties any other variable'],
]

/** Checks an additional line for the unit's `[Service]` section. */
export function dropInProblem(line: string): string | undefined {
  if (/[\p{Cc}\u2028\u2029]/u.test(line)) return 'must be one line without control characters'
  if (/^\s*\[/.test(line)) return `${quoted(line)} begins a section: only lines for [Service] are allowed`
  const [, key, value = ''] = /^([A-Za-z][A-Za-z0-9]*)=(.*)$/.exec(line) ?? []
  if (key === undefined) return `${quoted(line)} is not a line of a systemd unit: write Key=value`
  if (value.endsWith('\\')) return `${quoted(line)} ends with a backslash: write the whole value on one line`
  if (key === 'Environment' && /(^|[\s"'])GOMAXPROCS=/.test(value)) return 'set service.gomaxprocs instead'
  if (key === 'Environment' && /(^|[\s"'])(ETCD_|DEPLOYED_)/.test(value))
    return "set etcd's flags in settings: etcd does not start if a flag is set twice"
  const reason = reservedDirectives.find(([pattern]) => pattern.test(key))?.[1]
  return reason === undefined ? undefined : `${key} cannot be set here: ${reason}`
}

/** X.520 limits the length. OpenSSL and Go reject or cut longer values. */
export function subjectProblem(longest: number): (text: string) => string | undefined {
  return (text) => {
    if (text.trim() === '') return 'is empty'
    if (/\p{Cc}/u.test(text)) return 'contains control characters'
    return text.length > longest ? `has ${text.length} characters; a certificate allows ${longest}` : undefined
  }
}
