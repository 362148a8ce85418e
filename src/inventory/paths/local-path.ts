import { isAbsolute, join, resolve } from 'node:path'

import { quoted } from '../network/address.ts'

/** Returns why a path on the controller is invalid, or undefined. */
export function localPathProblem(path: string): string | undefined {
  if (path === '') return 'is empty'
  if (/\p{Cc}/u.test(path)) return 'contains control characters'
  return /^~[^/]/.test(path) ? `${quoted(path)}: only your own home directory (~/) is supported` : undefined
}

/** The message never contains the value, as it may be the key itself. */
export function privateKeyProblem(path: string): string | undefined {
  if (path.includes('-----BEGIN')) return 'contains the key itself: write the path of its file'
  return localPathProblem(path) ?? (path.endsWith('.pub') ? 'is a public key: use the private key' : undefined)
}

const placeholders = ['version', 'file']

/** Checks a template such as `https://host/v{version}/{file}`. */
export function mirrorProblem(template: string): string | undefined {
  const unknown = [...template.matchAll(/\{([^}]*)\}/g)].find(([, word = '']) => !placeholders.includes(word))
  if (unknown) return `${unknown[0]} is neither {version} nor {file}`
  if (!template.includes('{file}'))
    return 'has no {file}, which is replaced by the names of the tarball and of SHA256SUMS'
  const url = URL.parse(template.replace('{version}', '3.6.0').replace('{file}', 'SHA256SUMS'))
  if (url === null || !/^https?:$/.test(url.protocol)) return `is not a web address: 'https://host/v{version}/{file}'`
  return url.username === '' && url.password === ''
    ? undefined
    : 'contains a user or password: never write a secret in the inventory'
}

/** Replaces `~` by the home directory. Relative paths start at the inventory's directory. */
export function localPath(path: string, home: string, folder: string): string {
  if (path === '~' || path.startsWith('~/')) return join(home, path.slice(1))
  return isAbsolute(path) ? path : resolve(folder, path)
}
