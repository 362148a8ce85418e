import { expandHome } from '#base/home.ts'
import { lookUp, remember, type Place } from './host-key.ts'

/** The known_hosts lines of a host's other addresses. `ssh` itself only looks up the address that it connects to. */
export interface KnownElsewhere {
  /** The lines, rewritten for this address. */
  lines: readonly string[]
  /** Saves the lines if known_hosts had none for this address. Call it after the host has shown one of these keys. */
  remember(): Promise<void>
}

export async function knownElsewhere(here: Place, others: readonly Place[]): Promise<KnownElsewhere> {
  const [own, elsewhere] = await Promise.all([lookUp(here), Promise.all(others.map(lookUp))])
  const plain = elsewhere.flatMap((place) => place.lines).filter(({ marker }) => marker === 'none')
  const lines = [...new Set(plain.map(({ type, key }) => `${own.name} ${type} ${key.toString('base64')}`))]
  const [file] = here.knownHosts
  return {
    lines,
    async remember() {
      if (file === undefined || [...own.lines, ...own.portless].some(({ marker }) => marker !== 'revoked')) return
      // The key is already trusted, so ignore a file that cannot be written
      for (const line of lines) await remember(expandHome(file), line).catch(() => {})
    },
  }
}
