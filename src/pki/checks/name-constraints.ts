import { isIP } from 'node:net'

import { sequenceIn, elements, type Element } from '../encoding/der.ts'
import { bytesOfIp, ipOf, type Sans } from '../sans.ts'

/** The names that a CA may issue certificates for (RFC 5280, 4.2.1.10). */
export interface NameConstraints {
  permitted: NameTrees
  excluded: NameTrees
  /** Constraints on other kinds of names, such as directory names, which Go cannot check. */
  hasOthers: boolean
  /** Constraints in a form that Go rejects, and with it the whole certificate of the CA. */
  unreadable: string[]
}

interface NameTrees {
  /** `example.com`: the domain and all below it; `.example.com`: only names below it. */
  dnsNames: string[]
  ranges: Range[]
  /** Domains as above, or whole addresses. */
  emails: string[]
  /** The domains of their hosts. */
  uris: string[]
}

export type AllNames = Sans & { emails?: string[]; uris?: string[] }

interface Range {
  address: Uint8Array
  mask: Uint8Array
}

/** The value of the extension. */
export function readNameConstraints(value: Uint8Array): NameConstraints {
  const parts = sequenceIn(value)
  const bases = (tag: number): Element[] =>
    elements(parts.find((part) => part.tag === tag)?.content).flatMap((tree) => elements(tree.content).slice(0, 1))
  const [permitted, excluded] = [bases(0xa0), bases(0xa1)]
  const all = [...permitted, ...excluded]
  return {
    permitted: treesOf(permitted.filter(isReadable)),
    excluded: treesOf(excluded.filter(isReadable)),
    hasOthers: all.some(({ tag }) => !checkedByGo.includes(tag)),
    unreadable: all.filter((base) => !isReadable(base)).map(textOf),
  }
}

/** Go applies the constraints to every name and address in a certificate, not only to the one that a client uses. */
export function forbiddenNames(constraints: NameConstraints, names: AllNames): string[] {
  const { dnsNames, ipAddresses, emails = [], uris = [] } = names
  const breaks = <T>(of: (trees: NameTrees) => T[], matches: (tree: T) => boolean): boolean => {
    const [permitted, excluded] = [of(constraints.permitted), of(constraints.excluded)]
    return (permitted.length > 0 && !permitted.some(matches)) || excluded.some(matches)
  }
  // Under any constraints, Go also rejects each name that it could not compare.
  const isOutside = (name: string, kind: 'dnsNames' | 'emails' | 'uris', whole = name): boolean =>
    !/^[^.]/.test(name) ||
    !domain.test(name) ||
    breaks(
      (trees) => trees[kind],
      (tree) => tree === whole.toLowerCase() || isWithin(name, tree),
    )
  return [
    ...dnsNames.filter(
      (name) => isOutside(name, 'dnsNames') || constraints.excluded.dnsNames.some((tree) => mayStandFor(name, tree)),
    ),
    ...ipAddresses.filter((address) =>
      breaks(
        ({ ranges }) => ranges,
        (range) => contains(range, bytesOfIp(address)),
      ),
    ),
    ...emails.filter((email) => isOutside(mailbox.exec(email)?.[1] ?? '', 'emails', email)),
    ...uris.filter((uri) => {
      const host = uriHost(uri) ?? ''
      return isIP(host) !== 0 || isOutside(host, 'uris')
    }),
  ]
}

/** Returns the host of a URI, which is empty for a URN. Returns undefined if Go cannot read the URI. */
export function uriHost(uri: string): string | undefined {
  const [isUri, authority = ''] = /^[a-z][a-z\d+.-]*:(?:\/\/([^/?#]*))?/i.exec(uri) ?? []
  const host = /^(?:[\w.~:%-]*@)?(?:([\w-]+(?:\.[\w-]+)*)|\[([\da-f:.]+)\])?(?::\d*)?$/i.exec(authority)
  if (isUri === undefined || host === null || /[^ -~]|%(?![\da-f]{2})/i.test(uri)) return undefined
  return host[1] ?? host[2] ?? ''
}

export function permittedText({ permitted }: NameConstraints): string {
  const ranges = permitted.ranges.map(({ address, mask }) => `${ipOf(address)}/${prefixOf(mask)}`)
  return [...permitted.dnsNames.map((name) => name || 'every DNS name'), ...ranges].join(', ')
}

const tag = { email: 0x81, dns: 0x82, uri: 0x86, ip: 0x87 }
const checkedByGo = Object.values(tag)
/** Labels of printable characters without an at sign, maybe a dot before them. */
const domain = /^\.?(?:[!-\-/-?A-~]+(?:\.[!-\-/-?A-~]+)*)?$/
const mailbox = /^[\w!#$%&'*+/=?^`{|}~-]+(?:\.[\w!#$%&'*+/=?^`{|}~-]+)*@(.+)$/

/** As Go parses constraints: no dot at the end of a domain, no gaps in the mask of a network. */
function isReadable(base: Element): boolean {
  const text = latin1(base)
  if (base.tag === tag.ip) {
    const mask = [...base.content.subarray(base.content.length / 2)].map((byte) => byte.toString(2).padStart(8, '0'))
    return [8, 32].includes(base.content.length) && /^1*0*$/.test(mask.join(''))
  }
  if (base.tag === tag.uri) return isIP(text) === 0 && domain.test(text)
  if (base.tag === tag.email) return domain.test(text.replace(/^[^@]+@(?=[^.])/, ''))
  return base.tag !== tag.dns || domain.test(text)
}

function textOf(base: Element): string {
  if (base.tag !== tag.ip) return latin1(base)
  const half = base.content.length / 2
  if (![4, 16].includes(half)) return Buffer.from(base.content).toString('hex')
  return `${ipOf(base.content.subarray(0, half))}/${ipOf(base.content.subarray(half))}`
}

function latin1({ content }: Element): string {
  return Buffer.from(content).toString('latin1')
}

function treesOf(bases: readonly Element[]): NameTrees {
  const ranges = bases.filter((base) => base.tag === tag.ip).map(({ content }) => rangeOf(content))
  const texts = (kind: number): string[] =>
    bases.filter((base) => base.tag === kind).map((base) => latin1(base).toLowerCase())
  return { dnsNames: texts(tag.dns), ranges, emails: texts(tag.email), uris: texts(tag.uri) }
}

function rangeOf(bytes: Uint8Array): Range {
  return { address: bytes.subarray(0, bytes.length / 2), mask: bytes.subarray(bytes.length / 2) }
}

function isWithin(dnsName: string, tree: string): boolean {
  if (tree === '') return true
  const name = dnsName.toLowerCase()
  return name === tree || name.endsWith(tree.startsWith('.') ? tree : `.${tree}`)
}

/** Newer releases of Go reject `*.example.com` if `a.example.com` is excluded. */
function mayStandFor(name: string, tree: string): boolean {
  return name.startsWith('*.') && tree.replace(/^[^.]*/, '') === name.slice(1).toLowerCase()
}

function contains({ address, mask }: Range, bytes: Uint8Array): boolean {
  if (address.length !== bytes.length) return false
  return mask.every((bits, index) => ((bytes[index] ?? 0) & bits) === ((address[index] ?? 0) & bits))
}

function prefixOf(mask: Uint8Array): number {
  return [...mask].reduce((sum, byte) => sum + byte.toString(2).replaceAll('0', '').length, 0)
}
