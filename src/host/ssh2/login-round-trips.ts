import type { Client, ParsedKey } from 'ssh2'

/**
 * The ssh2 library waits for two answers during a login that SSH does not require. This changes private functions of
 * the library, which its types do not declare.
 */
interface Internals {
  _protocol: {
    service(name: string): void
    authPK(user: string, key: ParsedKey, algorithm: string | undefined, sign?: Sign): void
    _handlers: {
      SERVICE_ACCEPT(protocol: unknown, name: string): void
      EXT_INFO(protocol: unknown, extensions: unknown): void
    }
  }
}

type Sign = (bytes: Buffer, signed: (signature: Buffer) => void) => void

/** Saves two round trips of the login. To be called right after `connect`. */
export function saveRoundTrips(ssh: Client): void {
  const { _protocol: protocol } = ssh as unknown as Internals
  signAtOnce(protocol)
  beginAtOnce(protocol)
}

/** Signs without first asking whether the server accepts the key. OpenSSH does the same without a `.pub` file. */
function signAtOnce(protocol: Internals['_protocol']): void {
  const authenticate = protocol.authPK.bind(protocol)
  protocol.authPK = (user, key, algorithm, sign) => {
    const signNow: Sign = (bytes, signed) => signed(key.sign(bytes, hashes[algorithm ?? '']))
    authenticate(user, key, algorithm, sign ?? (key.isPrivateKey() ? signNow : undefined))
  }
}

const hashes: Partial<Record<string, string>> = {
  'ssh-rsa': 'sha1',
  'rsa-sha2-256': 'sha256',
  'rsa-sha2-512': 'sha512',
}

/**
 * Sends the first authentication method together with the request for authentication. An RSA key needs the list of
 * algorithms that the server sends after the key exchange. Without such a list, waits for the answer.
 */
function beginAtOnce(protocol: Internals['_protocol']): void {
  const { _handlers: handlers } = protocol
  const { SERVICE_ACCEPT: accepted, EXT_INFO: extended } = handlers
  const request = protocol.service.bind(protocol)
  let knowsAlgorithms = false
  let hasRequested = false
  let hasBegun = false
  const begin = (): void => {
    if (!hasBegun) accepted(protocol, 'ssh-userauth')
    hasBegun = true
  }
  protocol.service = (name) => {
    request(name)
    hasRequested = true
    if (knowsAlgorithms) begin()
  }
  handlers.EXT_INFO = (from, extensions) => {
    extended(from, extensions)
    knowsAlgorithms = true
    if (hasRequested) begin()
  }
  handlers.SERVICE_ACCEPT = begin
}
