import { createHash, createHmac } from 'node:crypto'

/** A line of a known_hosts file. */
export interface KnownHost {
  /** File and line, such as `~/.ssh/known_hosts:12`. */
  where: string
  marker: 'none' | 'revoked' | 'cert-authority'
  /** The first field: patterns separated by commas, or one hashed name. */
  patterns: string
  type: string
  key: Buffer
}

/** Skips invalid lines, like OpenSSH. */
export function parseKnownHosts(text: string, file: string): KnownHost[] {
  return text.split('\n').flatMap((line, index) => {
    const words = line.trim().split(/[ \t]+/)
    const marker = markers[words[0] ?? '']
    const [patterns, type, base64] = marker === undefined ? words : words.slice(1)
    if (patterns === undefined || patterns.startsWith('#') || patterns.startsWith('@')) return []
    if (type === undefined || base64 === undefined) return []
    const key = Buffer.from(base64, 'base64')
    if (keyType(key) === undefined) return []
    return [{ where: `${file}:${index + 1}`, marker: marker ?? 'none', patterns, type, key }]
  })
}

const markers: Record<string, KnownHost['marker']> = { '@revoked': 'revoked', '@cert-authority': 'cert-authority' }

/** Returns the name that OpenSSH looks up: it includes the port unless that is 22. */
export function knownHostName(host: string, port: number): string {
  const name = host.toLowerCase()
  return port === 22 ? name : `[${name}]:${port}`
}

export function matchesHost(line: KnownHost, name: string): boolean {
  if (line.patterns.startsWith('|')) return matchesHash(line.patterns, name)
  return matchesPatterns(line.patterns.split(','), name)
}

/** `name` is in lower case. A pattern that begins with `!` wins against all others. */
export function matchesPatterns(patterns: readonly string[], name: string): boolean {
  let matched = false
  for (const pattern of patterns.map((each) => each.toLowerCase())) {
    if (!pattern.startsWith('!')) matched ||= matchesPattern(pattern, name)
    else if (matchesPattern(pattern.slice(1), name)) return false
  }
  return matched
}

/** The same format as in `ssh-keygen -lf`. */
export function fingerprint(key: Buffer): string {
  return `SHA256:${createHash('sha256').update(key).digest('base64').replace(/=+$/, '')}`
}

/** Reads the type, such as `ssh-ed25519`, from the first field of the key. */
export function keyType(key: Buffer): string | undefined {
  if (key.length < 4) return undefined
  const length = key.readUInt32BE(0)
  return length === 0 || length > key.length - 4 ? undefined : key.subarray(4, 4 + length).toString('latin1')
}

function matchesHash(hashed: string, name: string): boolean {
  const [, version, salt, hash] = hashed.split('|')
  if (version !== '1' || salt === undefined || hash === undefined) return false
  return createHmac('sha1', Buffer.from(salt, 'base64')).update(name).digest().equals(Buffer.from(hash, 'base64'))
}

/** Supports `*` and `?`. Not a regular expression, which could run forever on a pattern with many stars. */
function matchesPattern(pattern: string, name: string): boolean {
  let inPattern = 0
  let inName = 0
  /** The last star of the pattern, and the position in the name up to which it matches so far. */
  let star: { at: number; inName: number } | undefined
  while (inName < name.length) {
    if (pattern[inPattern] === '*') star = { at: inPattern++, inName }
    else if (pattern[inPattern] === '?' || pattern[inPattern] === name[inName]) {
      inPattern++
      inName++
    } else if (star === undefined) return false
    else {
      // Let the last star match one more character
      star.inName++
      ;[inPattern, inName] = [star.at + 1, star.inName]
    }
  }
  while (pattern[inPattern] === '*') inPattern++
  return inPattern === pattern.length
}
