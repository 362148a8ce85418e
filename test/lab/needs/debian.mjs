import { existsSync } from 'node:fs'

export const debianKeyring = '/usr/share/keyrings/debian-archive-keyring.gpg'

/** Returns why this machine cannot use Debian's archive, or undefined if it can. */
export function debianMissing() {
  if (!existsSync('/usr/bin/apt-get')) return 'this is not Debian'
  if (!existsSync(debianKeyring)) return `${debianKeyring} is missing`
  return undefined
}
