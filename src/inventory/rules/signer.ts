import { atLeast, checkVersion, parseVersion } from '#etcd/releases/versions.ts'
import type { Inventory, SignerOptions } from '../define.ts'
import { timeoutMs } from '../duration.ts'
import type { InventoryProblem } from '../mistakes/describe.ts'
import type { Signer } from '../model.ts'
import type { Partly } from '../partly.ts'
import { localPath } from '../paths/local-path.ts'
import type { Surroundings } from '../ssh.ts'

/** A signer (`tls.signer`) is an external CA that signs our requests. Its option `for` selects among these kinds. */
export const signedKinds = ['server', 'peer', 'client'] as const

/** Fills in the defaults of `tls.signer`, and resolves its paths. Without `for`, it signs all kinds. */
export function signerOf(options: SignerOptions, { home, folder }: Surroundings): Signer {
  const { ca, signWith, names = 'all', timeout = '1m' } = options
  return {
    ca: localPath(ca, home, folder),
    ...(signWith && {
      signWith: signWith.map((word) => (word.startsWith('~/') ? localPath(word, home, folder) : word)),
    }),
    for: signedKinds.filter((kind) => options.for?.includes(kind) !== false),
    isForChosen: options.for !== undefined,
    names,
    timeoutMs: timeoutMs(timeout) ?? NaN,
    folder,
  }
}

const placeholders = ['request', 'certificate', 'use', 'name', 'days']

/** Checks `signWith`, the program that signs a request, and the placeholders in its arguments. */
export function signWithProblem(words: readonly string[]): string | undefined {
  const [program = '', ...args] = words
  if (program === '' || (args.length === 0 && /\s[-{]/.test(program)))
    return "write the program and each argument as an entry of its own: ['./sign.sh', '{request}', '{certificate}', '{use}']"
  // `${NAME}` is a variable of a shell.
  const used = words.flatMap((word) => [...word.matchAll(/(?<!\$)\{([a-z]+)\}/g)].map(([, name = '']) => name))
  const unknown = used.find((name) => !placeholders.includes(name))
  return unknown && `{${unknown}} is not one of ${placeholders.map((name) => `{${name}}`).join(', ')}`
}

/** A signer must sign for both clients and peers, or for neither: either certificate gives access to all data. */
export function signedKindsProblem(kinds: readonly string[]): string | undefined {
  return kinds.includes('server') && kinds.includes('peer') === kinds.includes('client')
    ? undefined
    : "write ['server'] for a CA that also signs for others, or ['server', 'peer', 'client'] for one that signs only for this cluster"
}

/** Before etcd 3.5, rejects mutual TLS with a signer that signs only the server certificates. */
export function signerRuleProblems({ tls, version }: Partly<Inventory>): InventoryProblem[] {
  const checked = checkVersion(version)
  const parsed = 'version' in checked ? parseVersion(checked.version) : undefined
  if (parsed === undefined || atLeast(parsed, '3.5.0')) return []
  if ((tls?.mode ?? 'mutual') !== 'mutual' || tls?.signer?.for?.includes('client') !== false) return []
  return [
    {
      path: ['tls', 'signer', 'for'],
      reason:
        'needs etcd 3.5 or later: the JSON gateway of older releases connects with the server certificate, which members would reject',
      next: 'upgrade etcd first, or let a CA that is only for this cluster sign all certificates',
    },
  ]
}
