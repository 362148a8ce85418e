import { expandHome } from '#base/home.ts'
import { lookUpHostKeys, remember, type KnownHostsTarget } from './host-key.ts'

/** The known_hosts lines of a host's other addresses. `ssh` itself only looks up the address that it connects to. */
export interface KnownElsewhere {
  /** The lines, rewritten for this address. */
  lines: readonly string[]
  /** Saves the lines if known_hosts had none for this address. Call it after the host has shown one of these keys. */
  remember(): Promise<void>
}

export async function knownElsewhere(
  here: KnownHostsTarget,
  others: readonly KnownHostsTarget[],
): Promise<KnownElsewhere> {
  const [knownHere, elsewhere] = await Promise.all([lookUpHostKeys(here), Promise.all(others.map(lookUpHostKeys))])
  const plain = elsewhere.flatMap((address) => address.lines).filter(({ marker }) => marker === 'none')
  const lines = [...new Set(plain.map(({ type, key }) => `${knownHere.name} ${type} ${key.toString('base64')}`))]
  const [file] = here.knownHosts
  return {
    lines,
    async remember() {
      if (file === undefined || [...knownHere.lines, ...knownHere.portless].some(({ marker }) => marker !== 'revoked'))
        return
      // The key is already trusted, so ignore a file that cannot be written
      for (const line of lines) await remember(expandHome(file), line).catch(() => {})
    },
  }
}
