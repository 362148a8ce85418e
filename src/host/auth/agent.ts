import { connect } from 'node:net'

import type { ParsedKey, SignCallback, SigningRequestOptions } from 'ssh2'
import ssh2 from 'ssh2'

import { keyType } from '../known-hosts/entries.ts'

export interface AgentKey {
  /** The public key, in the binary form that its `.pub` file encodes. */
  blob: Buffer
  comment: string
  /** Not set for FIDO keys and certificates, which ssh2 cannot use. */
  key: ParsedKey | undefined
  type: string
}

/** Lists the agent's keys in the agent's order. Rejects if the agent does not answer. */
export async function agentKeys(socketPath: string): Promise<AgentKey[]> {
  const answer = await ask(socketPath, Buffer.from([0, 0, 0, 1, requestIdentities]))
  const keys: AgentKey[] = []
  if (answer[0] !== identitiesAnswer || answer.length < 5) throw new Error('its answer is not a list of keys')
  let at = 5
  const field = (): Buffer => {
    const end = at + 4 + (at + 4 <= answer.length ? answer.readUInt32BE(at) : Infinity)
    if (end > answer.length) throw new Error('its list of keys is incomplete')
    const bytes = answer.subarray(at + 4, end)
    at = end
    return bytes
  }
  for (let left = answer.readUInt32BE(1); left > 0; left--) {
    const [blob, comment] = [field(), field().toString()]
    const parsed: ParsedKey | ParsedKey[] | Error = ssh2.utils.parseKey(blob)
    const key = parsed instanceof Error ? undefined : [parsed].flat()[0]
    keys.push({ blob, comment, key, type: keyType(blob) ?? 'unknown' })
  }
  return keys
}

/** An agent with a single key. With the whole agent, ssh2 would offer all its keys until sshd disconnects. */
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
const patienceMs = 5000
/** The limit of OpenSSH's own client. */
const maxAnswerBytes = 256 * 1024

async function ask(socketPath: string, request: Buffer): Promise<Buffer> {
  const socket = connect(socketPath)
  const { promise, resolve, reject } = Promise.withResolvers<Buffer>()
  const patience = setTimeout(() => reject(new Error(`no answer within ${patienceMs / 1000} s`)), patienceMs)
  let answer = Buffer.alloc(0)
  socket.on('data', (chunk) => {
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
    clearTimeout(patience)
    socket.destroy()
  }
}

function notAnAgent(): Error {
  return new Error('its answer is not that of an SSH agent')
}
