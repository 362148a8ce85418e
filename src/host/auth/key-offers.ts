import type { ParsedKey } from 'ssh2'

import { expandHome } from '#base/home.ts'
import type { RevealSecret, SshTarget } from '#inventory/model.ts'
import { agentKeys, type AgentKey } from './agent.ts'
import { byOpenSsh, readIdentities, type Identity } from './identity.ts'

/** The keys to offer to the server, in this order, and notes on the keys that are not offered. */
export interface KeyOffers {
  offers: KeyOffer[]
  /** For example `key ~/.ssh/id_rsa: no such file`. */
  notes: string[]
  identities: readonly Identity[]
}

export type KeyOffer = { name: string; key: ParsedKey } | { name: string; agent: string; key: ParsedKey }

/** sshd counts each refused key and disconnects at the sixth (MaxAuthTries). This leaves one attempt for a password. */
const maxOffers = 5

export async function readOffers(target: SshTarget, reveal: RevealSecret): Promise<KeyOffers> {
  const notes: string[] = []
  const socket = agentSocketPath(target.agent)
  const keysInAgent = socket === undefined ? [] : await listKeysOrNote(socket, notes)
  const identities = await readIdentities(target, keysInAgent, reveal)
  const offers: KeyOffer[] = []
  for (const identity of identities) {
    if (identity.kind === 'unusable') notes.push(`key ${identity.file}: ${identity.why}`)
    else if (identity.kind === 'key')
      offers.push({ name: `key ${identity.file} (${identity.key.type})`, key: identity.key })
    else if (socket !== undefined)
      offers.push(...agentOffers(socket, identity.key, `key ${identity.file} in the agent`))
  }
  const otherAgentKeys = keysInAgent.filter(({ blob }) => !offers.some(({ key }) => key.getPublicSSH().equals(blob)))
  if (target.identitiesOnly === true && otherAgentKeys.length > 0)
    notes.push(`agent ${socket}: ${count(otherAgentKeys.length, 'key')} not offered, because IdentitiesOnly is set`)
  else
    for (const key of otherAgentKeys)
      offers.push(...agentOffers(socket ?? '', key, `key "${key.comment}" of the agent`, notes))
  const omitted = offers.splice(maxOffers)
  if (omitted.length > 0)
    notes.push(
      `${count(omitted.length, 'more key')} not offered, because sshd disconnects after too many (MaxAuthTries): set the right one in ssh.key`,
    )
  return { offers, notes, identities }
}

function agentSocketPath(agent: SshTarget['agent']): string | undefined {
  const socket = agent === 'SSH_AUTH_SOCK' ? process.env['SSH_AUTH_SOCK'] : agent
  return typeof socket === 'string' && socket !== '' ? expandHome(socket) : undefined
}

async function listKeysOrNote(socket: string, notes: string[]): Promise<AgentKey[]> {
  try {
    const keys = await agentKeys(socket)
    if (keys.length === 0) notes.push(`agent ${socket}: it holds no keys`)
    return keys
  } catch (error) {
    notes.push(`agent ${socket}: ${(error as Error).message}`)
    return []
  }
}

function agentOffers(agent: string, { key, type }: AgentKey, name: string, notes: string[] = []): KeyOffer[] {
  if (key !== undefined) return [{ name: `${name} (${type})`, agent, key }]
  notes.push(`${name} (${type}): the ssh2 library cannot use it: set ${byOpenSsh}`)
  return []
}

function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? '' : 's'}`
}
