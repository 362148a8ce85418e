import { placeIn } from '#etcd/reported-url.ts'
import { isAddress } from '#inventory/network/address.ts'
import { isLoopback, isWildcard } from '#inventory/network/urls.ts'
import type { SurveyedMember } from '../survey/survey.ts'

/**
 * Gives a member that could not be read the settings of one that was, with its own name and addresses. Its replacement
 * then runs like the others. URLs with an address that only the other host has are left out.
 */
export function likeTheOthers(member: SurveyedMember, all: readonly SurveyedMember[]): SurveyedMember {
  const model = all.find(({ etcd }) => etcd !== undefined)
  if (member.etcd !== undefined || model?.etcd === undefined) return member
  const [from, to] = [wordsOf(model), wordsOf(member)]
  const own = new Map(from.flatMap((word, index): [string, string][] => (word && to[index] ? [[word, to[index]]] : [])))
  const words = [...own.keys()].toSorted((a, b) => b.length - a.length).map((word) => word.replaceAll(/\W/g, '\\$&'))
  const pattern = new RegExp(`(?<![A-Za-z\\d])(${words.join('|')})(?![A-Za-z\\d])`, 'g')
  // A name such as `etcd` is also a part of paths that all members share.
  const isShared = (text: string, of: (other: SurveyedMember) => string | undefined): boolean =>
    all.some((other) => other !== model && of(other) === text)
  const adapted = (text: string): string => text.replaceAll(pattern, (word) => own.get(word) ?? word)
  const isOwn = (url: string): boolean => !isOfOneHost(url) || to.includes(placeIn(url)?.address)
  const { settings, dataDir, walDir } = model.etcd
  const entries = Object.entries(settings).flatMap(([flag, value]): [string, string][] => {
    const text = isShared(value, ({ etcd }) => etcd?.settings[flag]) ? value : adapted(value)
    if (!flag.startsWith('listen-')) return [[flag, text]]
    const all = text.split(',')
    const urls = all.filter(isOwn)
    // If the member's own listen address is unknown, use the default: loopback alone would lock out its clients.
    const isUnknown = all.some(isOfOneHost) && !urls.some(isOfOneHost)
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

function wordsOf({ entry, address }: SurveyedMember): (string | undefined)[] {
  return [
    isAddress(address) ? address : undefined,
    placeIn(entry.clientUrls[0] ?? '')?.address,
    placeIn(entry.peerUrls[0] ?? '')?.address,
    entry.name,
  ]
}

function isOfOneHost(url: string): boolean {
  const { address = '' } = placeIn(url) ?? {}
  return isAddress(address) && !isLoopback(address) && !isWildcard(address)
}
