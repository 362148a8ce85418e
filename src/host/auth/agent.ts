import { connect } from 'node:net'

import type { ParsedKey, SignCallback, SigningRequestOptions } from 'ssh2'
import ssh2 from 'ssh2'

import { keyType } from '../known-hosts/entries.ts'

/** A key that the SSH agent holds. */
export interface AgentKey {
  /** The public key, in the binary form that its `.pub` file encodes. */
  blob: Buffer
  comment: string
  /** Undefined for FIDO keys and certificates, which the ssh2 library cannot use. */
  key: ParsedKey | undefined
  type: string
}

/** Lists the agent's keys in the agent's order. Rejects if the agent does not answer. */
export async function agentKeys(socketPath: string): Promise<AgentKey[]> {
  // A message of the agent protocol has its length in four bytes, then its type in one.
  const answer = await ask(socketPath, Buffer.from([0, 0, 0, 1, requestIdentities]))
  const keys: AgentKey[] = []
  if (answer[0] !== identitiesAnswer || answer.length < 5) throw new Error('its answer is not a list of keys')
  // The type is followed by the number of keys in four bytes. Each key has two fields, each preceded by its length.
  let offset = 5
  const readField = (): Buffer => {
    const end = offset + 4 + (offset + 4 <= answer.length ? answer.readUInt32BE(offset) : Infinity)
    if (end > answer.length) throw new Error('its list of keys is incomplete')
    const bytes = answer.subarray(offset + 4, end)
    offset = end
    return bytes
  }
  for (let remaining = answer.readUInt32BE(1); remaining > 0; remaining--) {
    const blob = readField()
    const comment = readField().toString()
    const parsed: ParsedKey | ParsedKey[] | Error = ssh2.utils.parseKey(blob)
    const key = parsed instanceof Error ? undefined : [parsed].flat()[0]
    keys.push({ blob, comment, key, type: keyType(blob) ?? 'unknown' })
  }
  return keys
}

/**
 * Presents a single key of the SSH agent to ssh2. Given the whole agent, ssh2 would offer all its keys, until sshd
 * disconnects after too many.
 */
export class OneKey extends ssh2.BaseAgent<ParsedKey> {
  /** The server accepted the key, and the agent signed. */
  hasSigned = false
  /** The server accepted the key, but the agent did not sign: it is locked or gone, or the user did not confirm. */
  hasRefused = false
  readonly #agent: ssh2.BaseAgent
  readonly #key: ParsedKey

  constructor(socketPath: string, key: ParsedKey) {
    super()
    this.#agent = ssh2.createAgent(socketPath)
    this.#key = key
  }

  override getIdentities(callback: (error?: Error | null, keys?: ParsedKey[]) => void): void {
    callback(null, [this.#key])
  }

  override sign(
    key: ParsedKey,
    data: Buffer,
    options: SigningRequestOptions | SignCallback,
    done?: SignCallback,
  ): void {
    const callback = typeof options === 'function' ? options : done
    this.#agent.sign(key, data, typeof options === 'function' ? {} : options, (error, signature) => {
      this.hasSigned = signature !== undefined
      this.hasRefused = signature === undefined
      callback?.(error, signature)
    })
  }
}

const requestIdentities = 11
const identitiesAnswer = 12
const answerTimeoutMs = 5000
/** The limit of OpenSSH's own client. */
const maxAnswerBytes = 256 * 1024

/** Sends one request to the agent. Returns the answer without its four bytes of length. */
async function ask(socketPath: string, request: Buffer): Promise<Buffer> {
  const socket = connect(socketPath)
  const { promise, resolve, reject } = Promise.withResolvers<Buffer>()
  const timer = setTimeout(() => reject(new Error(`no answer within ${answerTimeoutMs / 1000} s`)), answerTimeoutMs)
  let answer = Buffer.alloc(0)
  socket.on('data', (chunk: Buffer) => {
    answer = Buffer.concat([answer, chunk])
    const length = answer.length < 4 ? 0 : answer.readUInt32BE(0)
    if (length > maxAnswerBytes) reject(notAnAgent())
    else if (length > 0 && answer.length >= 4 + length) resolve(answer.subarray(4, 4 + length))
  })
  socket.on('error', reject)
  socket.on('close', () => reject(notAnAgent()))
  socket.write(request)
  try {
    return await promise
  } finally {
    clearTimeout(timer)
    socket.destroy()
  }
}

function notAnAgent(): Error {
  return new Error('its answer is not that of an SSH agent')
}
