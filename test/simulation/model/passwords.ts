import { compareSync, hashSync } from 'bcryptjs'

const verdicts = new Map<string, boolean>()

/** With the lowest cost, and a fixed salt, so that equal passwords give equal states. */
export function hashOf(password: string): string {
  return hashSync(password, `$2a$04$${'.'.repeat(22)}`)
}

export function matches(password: string, hash = ''): boolean {
  const verdict = verdicts.get(hash + password) ?? compareSync(password, hash)
  verdicts.set(hash + password, verdict)
  return verdict
}
