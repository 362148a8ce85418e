import { exitCode, type ExitCode } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import { daysLeft } from '#pki/reissue.ts'
import type { PkiStore } from '#pki/store.ts'
import { needStore, withLocalSession } from '#session/local-session.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { loadColorsFor, type Colors } from '#ui/colors.ts'
import { jsonText } from '#ui/json.ts'
import { table, type Cell } from '#ui/table.ts'
import { cleanLine } from '#ui/text.ts'
import { certificateEntries } from './entries.ts'
import type { CertificateEntry } from './entry.ts'
import { dueEntries, listJson } from './list-json.ts'
import { observeCertificates, type ObservedCertificates } from './observe-certificates.ts'
import { daysOption } from './options.ts'

export interface ListOptions extends CommonOptions {
  all?: true
  wide?: true
  maxDays?: string
  /** Reads only `pki/`, and connects to no host. */
  local?: true
}

/**
 * Prints the certificates in `pki/`, the local directory of the cluster's CAs and certificates, and compares them with
 * those on the hosts. Fails if one expires within `--max-days`.
 */
export function certsList(options: ListOptions): Promise<ExitCode> {
  if (options.local === true) {
    return withLocalSession(options, async (session) =>
      list(session.cluster, needStore(session), options, { seen: [], notSeen: [] }, (text) =>
        process.stdout.write(text),
      ),
    )
  }
  const work = async (session: Session): Promise<ExitCode> => {
    const { cluster } = session
    const store = needStore({ cluster, store: await session.state.openPki() })
    return list(cluster, store, options, await observeCertificates(session, store), session.answer)
  }
  return withSession({ command: 'certs list', stdout: 'answer' }, options, work)
}

async function list(
  cluster: Cluster,
  store: PkiStore,
  options: ListOptions,
  { seen, notSeen }: ObservedCertificates,
  answer: (text: string) => void,
): Promise<ExitCode> {
  const maxDays = daysOption(options.maxDays, '--max-days', 0)
  const now = new Date()
  const entries = certificateEntries(cluster, store, seen, { all: options.all === true, now })
  const expiring = maxDays === undefined ? [] : dueEntries(entries, maxDays, now)
  const { stdout } = process
  if (options.json === true) answer(`${jsonText(listJson(cluster.name, store, entries, expiring, { now, notSeen }))}\n`)
  else {
    const colors = await loadColorsFor('stdout')
    const unreadLines = notSeen.map(
      ({ host, what, why }) => `${colors.dim('–')} ${host}: could not read ${what}: ${cleanLine(why)}`,
    )
    const text = listText(entries, expiring, {
      now,
      colors,
      columns: stdout.columns ?? Infinity,
      isWide: options.wide === true || !stdout.isTTY,
      isForPerson: stdout.isTTY,
    })
    answer([text, ...unreadLines, ''].join('\n'))
  }
  return expiring.length > 0 ? exitCode.differs : exitCode.done
}

interface Display {
  now: Date
  colors: Colors
  /** The width of the terminal. */
  columns: number
  /** Shows the columns with `isDetail` too. */
  isWide: boolean
  /** False in a pipe, where the days stay a number and the word `expired` follows the names, for scripts. */
  isForPerson: boolean
}

/** In a pipe, each certificate is one line, for grep. The names come last, as a long list would widen every line. */
const tableColumns = [
  { title: 'certificate' },
  { title: 'state' },
  { title: 'CA', align: 'right' as const },
  { title: 'subject', isDetail: true },
  { title: 'key', isDetail: true },
  { title: 'valid from', isDetail: true },
  { title: 'until' },
  { title: 'days left', align: 'right' as const },
  { title: 'serial', isDetail: true },
  { title: 'on hosts' },
  { title: 'names', isDetail: true },
]

function listText(
  entries: readonly CertificateEntry[],
  expiring: readonly CertificateEntry[],
  display: Display,
): string {
  const { colors } = display
  const rows = entries.map((entry) => row(entry, expiring.includes(entry), display))
  const mismatches = entries.flatMap((entry) =>
    entry.mismatches.map((line) => `${colors.yellow('!')} ${cleanLine(`${titleOf(entry)}: ${line}`)}`),
  )
  const isShown = (_: unknown, index: number): boolean => display.isWide || tableColumns[index]?.isDetail !== true
  const cells = rows.map((each) => each.filter(isShown))
  return [table(tableColumns.filter(isShown), cells, { colors, maxWidth: display.columns }), ...mismatches].join('\n')
}

function row(entry: CertificateEntry, isExpiring: boolean, { now, colors, isForPerson }: Display): Cell[] {
  const certificate = entry.inPki ?? entry.seen[0]?.certificate
  if (certificate === undefined) return [titleOf(entry), entry.state]
  const { subject, key, notBefore, notAfter, serial, dnsNames, ipAddresses } = certificate
  const days = daysLeft(certificate, now)
  const daysText = !isForPerson || days > 0 ? String(days) : days === 0 ? '<1' : 'expired'
  return [
    titleOf(entry),
    entry.state,
    entry.generation === undefined ? '' : String(entry.generation),
    subject,
    key,
    notBefore.toISOString().slice(0, 10),
    notAfter.toISOString().slice(0, 10),
    isExpiring ? { text: daysText, style: colors.red } : daysText,
    serial,
    onHostsText(entry),
    [...dnsNames, ...ipAddresses, ...(!isForPerson && days < 0 ? ['(expired)'] : [])].join(' '),
  ]
}

/**
 * For a member's certificate, the text shows whether it is on disk and whether it is served. For other certificates, it
 * is the number of hosts that have them.
 */
export function onHostsText({ use, seen, inPki }: CertificateEntry): string {
  // `seen` also has other certificates that hosts have in its place.
  const copies = seen.filter(({ certificate }) => inPki === undefined || certificate.fingerprint === inPki.fingerprint)
  if (use === 'server' || use === 'peer') return [...new Set(copies.map(({ where }) => where))].join(', ')
  const hosts = new Set(copies.map(({ host }) => host)).size
  return hosts === 0 ? '' : String(hosts)
}

function titleOf({ use, name }: CertificateEntry): string {
  return use === 'CA' ? `CA ${name}`.trim() : `${name} ${use}`
}
