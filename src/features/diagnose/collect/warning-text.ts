import type { LogEvent } from '../recording.ts'

/**
 * Returns the constant part of a log message, which is safe to publish. In JSON, etcd puts the variable parts into
 * further fields, and its libraries append them after a colon or in quotes. The plain-text log of 3.4 also has user
 * names among its words.
 */
export function fixedMessage(message: string, isJson: boolean): string | undefined {
  const text = message.slice(0, 300).replace(/^(?:\[[^\]]*] ?|[\w.]+: )+/, '')
  const [start = ''] = (isJson ? /^[\w .,;'`()%/+-]+/ : /^[\w .,;/-]+/).exec(text) ?? []
  const fixed = isJson ? start : start.replace(/\b(user|role|name|token|key|proxy request)\b.*/, '$1')
  // Replace numbers, hexadecimal IDs and durations with `N`.
  const general = fixed.replaceAll(/\b[\da-f]*\d[\da-f.]*(?:[mn]?s)?\b/g, 'N').replaceAll('`', "'")
  return general.slice(0, 120).replace(/[ ,(]+$/, '') || undefined
}

/** An error may quote a client, so only these well-known parts of it are kept. */
export function knownError(error: string): LogEvent['error'] {
  return errors.exec(error)?.[0].replace(/valid for$/, 'valid for other addresses')
}

// oxfmt-ignore
const errors = new RegExp([
  'connection refused', 'connection reset by peer', 'no route to host', 'network is unreachable', 'no such host',
  'server misbehaving', 'i/o timeout', 'broken pipe', 'address already in use', 'cannot assign requested address',
  'permission denied', 'operation not permitted', 'read-only file system', 'input/output error', 'file too large',
  'no such file or directory', 'no space left on device', 'disk quota exceeded', 'too many open files',
  'cannot allocate memory', 'certificate has expired or is not yet valid', 'certificate signed by unknown authority',
  'certificate is valid for', 'incompatible key usage', 'bad certificate', 'private key does not match public key',
  'cluster ID mismatch', 'permanently removed from the cluster', 'database space exceeded', 'too many requests',
  'revision has been compacted', 'revision is a future revision', 'lease not found', 'invalid auth token',
  'token is expired', 'user name is empty', 'corrupt cluster', 'crc mismatch', 'request timed out',
  'context deadline exceeded', 'does not match any of DNSNames', 'expired certificate', 'unknown certificate authority',
].join('|'))

/** The level in JSON, or the mark at the start of a plain line of etcd, raft, gRPC or Go. */
export function levelOf(level: string | undefined, line: string): LogEvent['level'] {
  const mark = level ?? /^(?:[\d-]+ [\d:.]+ (?=\w \|)|raft[\d/]+ [\d:]+ )?(\w+)(?: \||:| error:)/.exec(line)?.[1] ?? ''
  if (/^(?:warn|W|WARN|WARNING)$/.test(mark) || /^[\d/]+ [\d:]+ http2?: /.test(line)) return 'warn'
  if (/^(?:error|dpanic|E|ERROR)$/.test(mark)) return 'error'
  return /^(?:fatal|panic|C)$/.test(mark) ? 'fatal' : undefined
}
