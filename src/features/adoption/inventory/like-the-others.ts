import { socketAddressIn } from '#etcd/reported-url.ts'
import { isAddress } from '#inventory/network/address.ts'
import { isLoopback, isWildcard } from '#inventory/network/urls.ts'
import type { SurveyedMember } from '../survey/survey.ts'

/**
 * When `adopt` writes the inventory of a running cluster, a dead member's settings cannot be read. This copies them
 * from a member that was read (the model), and puts in the dead member's name and addresses: for example, `/data/etcd1`
 * becomes `/data/etcd3`. Its replacement then runs like the others. URLs with an address that only the model's host has
 * are left out.
 */
export function likeTheOthers(member: SurveyedMember, all: readonly SurveyedMember[]): SurveyedMember {
  const model = all.find(({ etcd }) => etcd !== undefined)
  if (member.etcd !== undefined || model?.etcd === undefined) return member
  const from = addressesAndName(model)
  const to = addressesAndName(member)
  const replacements = new Map(
    from.flatMap((word, index): [string, string][] => (word && to[index] ? [[word, to[index]]] : [])),
  )
  // Match only whole words, the longest first, so that 10.0.0.1 does not match in 10.0.0.12.
  const words = [...replacements.keys()].toSorted((a, b) => b.length - a.length).map((word) => RegExp.escape(word))
  const pattern = new RegExp(`(?<![A-Za-z\\d])(${words.join('|')})(?![A-Za-z\\d])`, 'g')
  // A value that a further member has too is copied unchanged. The model's name, such as `etcd`, may be a part of it
  // only by chance.
  const isShared = (text: string, pick: (other: SurveyedMember) => string | undefined): boolean =>
    all.some((other) => other !== model && pick(other) === text)
  const adapted = (text: string): string => text.replaceAll(pattern, (word) => replacements.get(word) ?? word)
  const fitsMember = (url: string): boolean => !isHostSpecific(url) || to.includes(socketAddressIn(url)?.address)
  const { settings, dataDir, walDir } = model.etcd
  const entries = Object.entries(settings).flatMap(([flag, value]): [string, string][] => {
    const text = isShared(value, ({ etcd }) => etcd?.settings[flag]) ? value : adapted(value)
    if (!flag.startsWith('listen-')) return [[flag, text]]
    const all = text.split(',')
    const urls = all.filter(fitsMember)
    // If the member's own listen address is unknown, it must get the default: loopback alone would lock out its
    // clients. The value `unknown` below is no URL, so the inventory gets no `listen` for it.
    const isUnknown = all.some(isHostSpecific) && !urls.some(isHostSpecific)
    if (!isUnknown) return [[flag, urls.join(',')]]
    return flag === 'listen-metrics-urls' ? [] : [[flag, 'unknown']]
  })
  return {
    ...member,
    etcd: {
      ...model.etcd,
      settings: Object.fromEntries(entries),
      dataDir: isShared(dataDir, ({ etcd }) => etcd?.dataDir) ? dataDir : adapted(dataDir),
      walDir: walDir === undefined || isShared(walDir, ({ etcd }) => etcd?.walDir) ? walDir : adapted(walDir),
    },
  }
}

/** The SSH, client and peer address and the name, always in this order, so that those of two members can be paired. */
function addressesAndName({ entry, address }: SurveyedMember): (string | undefined)[] {
  return [
    isAddress(address) ? address : undefined,
    socketAddressIn(entry.clientUrls[0] ?? '')?.address,
    socketAddressIn(entry.peerUrls[0] ?? '')?.address,
    entry.name,
  ]
}

function isHostSpecific(url: string): boolean {
  const { address = '' } = socketAddressIn(url) ?? {}
  return isAddress(address) && !isLoopback(address) && !isWildcard(address)
}
