import { addressIn } from './address.ts'

export type RejectionReason = keyof typeof reasons

/** A TLS handshake that has failed at a member. */
export interface HandshakeRejection {
  address: string
  reason: RejectionReason
  /** False if the line may be about the peer port: older releases log the same words for both. */
  isAtClientPort: boolean
  /** The DNS name that the client has asked for. */
  serverName?: string
}

/**
 * Finds a failed TLS handshake in a line of etcd's log: JSON, the format `console`, or the plain text of 3.3 and 3.4,
 * with or without the prefix of the journal. Returns undefined for other lines, and for a connection that was closed
 * without any data, as those of TCP health checks are.
 */
export function rejectionIn(line: string): HandshakeRejection | undefined {
  const {
    place: remoteAddress = '',
    error = '',
    side: clientPortMark,
  } = formats.map((format) => format.exec(line)?.groups).find(Boolean) ?? {}
  const address = addressIn(remoteAddress)
  const reason = rejectionReasons.find((each) => reasons[each].error.test(error))
  if (address === undefined || reason === undefined) return undefined
  // Accept only a plain DNS name. The lookahead demands a letter, which excludes IPv4 addresses.
  const serverName = /(?:"server-name": ?|, ServerName )"((?=[\d.-]*[a-z])[a-z\d.-]{1,253})"/i
    .exec(line)?.[1]
    ?.toLowerCase()
  return {
    address,
    reason,
    isAtClientPort: clientPortMark !== undefined,
    ...(serverName !== undefined && { serverName }),
  }
}

/** `why` continues a sentence about the client. Health checks and port scans can cause the reasons with `mayBeProbe`. */
export function explainRejection(reason: RejectionReason): { why: string; fix: string; mayBeProbe: boolean } {
  const { why, fix, mayBeProbe } = reasons[reason]
  return { why, fix, mayBeProbe }
}

/**
 * The three formats of the log line. A client must not be able to imitate one with a key or a server name. Those are
 * logged in quotes, with their own quotes escaped, so each pattern allows no quote before its fixed beginning.
 */
const formats = [
  /^[^"]*\{"level":"\w+",(?:"(?:ts|caller|logger)":"[^"]*",)*"msg":"rejected connection(?<side> on client endpoint)?","remote-addr":"(?<place>[^"]+)".*?,"error":"(?<error>[^"]*)/,
  /^[^"]*\trejected connection(?<side> on client endpoint)?\t\{"remote-addr": "(?<place>[^"]+)".*?, "error": "(?<error>[^"]*)/,
  /^[^"]*(?: \| embed|\[\d+]): rejected connection from "(?<place>[^"]+)" \(error "(?<error>[^"]*)/,
]

const reasons = {
  'distrusts-member': {
    // With TLS 1.3, OpenSSL sends its alert unencrypted, which Go takes for a damaged record.
    error:
      /^remote error: tls: (?:bad certificate|unknown certificate|expired certificate)|^local error: tls: bad record MAC/,
    why: "does not accept the member's certificate",
    fix: 'give it the current ca.crt and the current endpoints, and restart it; any other name or address must be in tls.sans',
    mayBeProbe: false,
  },
  'unknown-ca': {
    error: /^tls: failed to verify .*certificate signed by unknown authority/,
    why: 'has a certificate of a CA that the members do not trust',
    fix: 'give it a certificate of the current CA, and restart it',
    mayBeProbe: false,
  },
  expired: {
    error: /^tls: failed to verify .*certificate has expired or is not yet valid/,
    why: 'has a certificate that has expired or is not valid yet',
    fix: 'give it a new certificate, and restart it',
    mayBeProbe: false,
  },
  revoked: {
    error: /^transport: certificate serial \w+ revoked/,
    why: 'has a revoked certificate',
    fix: 'stop it, or give it a new certificate and restart it',
    mayBeProbe: false,
  },
  'unfit-certificate': {
    error: /^tls: failed to verify |^client certificate authentication failed|^x509: certificate is (?:not )?valid for/,
    why: 'has a certificate whose name or usage the members do not allow',
    fix: 'give it a client certificate that fits the settings of the members, and restart it',
    mayBeProbe: false,
  },
  'no-certificate': {
    error: /^tls: client didn't provide a certificate/,
    why: 'sends no certificate of a CA that the members trust',
    fix: 'give it a certificate of the current CA, and restart it',
    mayBeProbe: true,
  },
  'no-tls': {
    error: /^tls: first record does not look like a TLS handshake/,
    why: 'speaks http',
    fix: 'give it https endpoints and the TLS files, and restart it',
    mayBeProbe: true,
  },
  'tls-settings': {
    error: /^tls: (?:no cipher suite supported|client offered only unsupported versions)/,
    why: 'offers no TLS version or cipher suite that the members allow',
    fix: 'update its TLS settings, or allow them in tls-min-version and cipher-suites',
    mayBeProbe: true,
  },
} as const

export const rejectionReasons = Object.keys(reasons) as [RejectionReason, ...RejectionReason[]]
