import { isIP } from 'node:net'

import { sequenceIn, elements, type DerElement } from '../encoding/der.ts'
import { bytesOfIp, ipOf, type Sans } from '../sans.ts'

/**
 * The names that a CA may issue certificates for (RFC 5280, 4.2.1.10). This file judges them as Go's crypto/x509 does,
 * because etcd and most of its clients verify certificates with it.
 */
export interface NameConstraints {
  permitted: NameTrees
  excluded: NameTrees
  /** Constraints on other kinds of names, such as directory names, which Go cannot check. */
  hasOthers: boolean
  /** Constraints in a form that Go rejects, and with it the whole certificate of the CA. */
  unreadable: string[]
}

/** The constraints by kind of name. The RFC calls each one a subtree, as it covers a name and all below it. */
interface NameTrees {
  /** `example.com`: the domain and all below it; `.example.com`: only names below it. */
  dnsNames: string[]
  ranges: Range[]
  /** Domains as above, or whole addresses. */
  emails: string[]
  /** Domains as above, which apply to the host in a URI. */
  uris: string[]
}

/** All subject alternative names of a certificate. */
export type AllNames = Sans & { emails?: string[]; uris?: string[] }

interface Range {
  address: Uint8Array
  mask: Uint8Array
}

/** Parses the value of the extension nameConstraints. */
export function readNameConstraints(value: Uint8Array): NameConstraints {
  const parts = sequenceIn(value)
  // The permitted subtrees have the tag 0xa0, the excluded ones 0xa1. Each begins with its name, its "base".
  const subtreeNames = (listTag: number): DerElement[] =>
    elements(parts.find((part) => part.tag === listTag)?.content).flatMap((tree) => elements(tree.content).slice(0, 1))
  const permitted = subtreeNames(0xa0)
  const excluded = subtreeNames(0xa1)
  const all = [...permitted, ...excluded]
  return {
    permitted: treesOf(permitted.filter(isReadable)),
    excluded: treesOf(excluded.filter(isReadable)),
    hasOthers: all.some(({ tag }) => !checkedByGo.includes(tag)),
    unreadable: all.filter((base) => !isReadable(base)).map(textOf),
  }
}

/**
 * The names that the constraints forbid. Go checks every name and address in a certificate, not only the one that a
 * client uses.
 */
export function forbiddenNames(constraints: NameConstraints, names: AllNames): string[] {
  const { dnsNames, ipAddresses, emails = [], uris = [] } = names
  const violates = <T>(select: (trees: NameTrees) => T[], matches: (tree: T) => boolean): boolean => {
    const permitted = select(constraints.permitted)
    const excluded = select(constraints.excluded)
    return (permitted.length > 0 && !permitted.some(matches)) || excluded.some(matches)
  }
  // Once a CA has any constraint, Go also rejects malformed names: the first two tests find those. For an email
  // address, `name` is the domain and `fullName` the whole address.
  const isOutside = (name: string, kind: 'dnsNames' | 'emails' | 'uris', fullName = name): boolean =>
    !/^[^.]/.test(name) ||
    !domainPattern.test(name) ||
    violates(
      (trees) => trees[kind],
      (tree) => tree === fullName.toLowerCase() || isWithin(name, tree),
    )
  return [
    ...dnsNames.filter(
      (name) => isOutside(name, 'dnsNames') || constraints.excluded.dnsNames.some((tree) => wildcardCovers(name, tree)),
    ),
    ...ipAddresses.filter((address) =>
      violates(
        ({ ranges }) => ranges,
        (range) => contains(range, bytesOfIp(address)),
      ),
    ),
    ...emails.filter((email) => isOutside(emailPattern.exec(email)?.[1] ?? '', 'emails', email)),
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

/** The DER tags of the kinds of names. */
const tag = { email: 0x81, dns: 0x82, uri: 0x86, ip: 0x87 }
const checkedByGo = Object.values(tag)
/** Labels of printable characters without an at sign, maybe a dot before them. */
const domainPattern = /^\.?(?:[!-\-/-?A-~]+(?:\.[!-\-/-?A-~]+)*)?$/
/** An email address. The group is its domain. */
const emailPattern = /^[\w!#$%&'*+/=?^`{|}~-]+(?:\.[\w!#$%&'*+/=?^`{|}~-]+)*@(.+)$/

/** Whether Go can parse this constraint: a domain must not end with a dot, and a network mask must have no gaps. */
function isReadable(base: DerElement): boolean {
  const text = latin1(base)
  // An IP constraint is an address followed by its mask, each of 4 or 16 bytes.
  if (base.tag === tag.ip) {
    const mask = [...base.content.subarray(base.content.length / 2)].map((byte) => byte.toString(2).padStart(8, '0'))
    return [8, 32].includes(base.content.length) && /^1*0*$/.test(mask.join(''))
  }
  if (base.tag === tag.uri) return isIP(text) === 0 && domainPattern.test(text)
  if (base.tag === tag.email) return domainPattern.test(text.replace(/^[^@]+@(?=[^.])/, ''))
  return base.tag !== tag.dns || domainPattern.test(text)
}

function textOf(base: DerElement): string {
  if (base.tag !== tag.ip) return latin1(base)
  const half = base.content.length / 2
  if (![4, 16].includes(half)) return Buffer.from(base.content).toString('hex')
  return `${ipOf(base.content.subarray(0, half))}/${ipOf(base.content.subarray(half))}`
}

function latin1({ content }: DerElement): string {
  return Buffer.from(content).toString('latin1')
}

function treesOf(bases: readonly DerElement[]): NameTrees {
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

/**
 * Whether a wildcard covers an excluded name. Newer releases of Go reject `*.example.com` if `a.example.com` is
 * excluded.
 */
function wildcardCovers(name: string, tree: string): boolean {
  return name.startsWith('*.') && tree.replace(/^[^.]*/, '') === name.slice(1).toLowerCase()
}

function contains({ address, mask }: Range, bytes: Uint8Array): boolean {
  if (address.length !== bytes.length) return false
  return mask.every((bits, index) => ((bytes[index] ?? 0) & bits) === ((address[index] ?? 0) & bits))
}

/** The prefix length of a network mask, which is the number of its set bits. */
function prefixOf(mask: Uint8Array): number {
  return [...mask].reduce((sum, byte) => sum + byte.toString(2).replaceAll('0', '').length, 0)
}
