import { suggest } from '#base/suggest.ts'
import { followsLifetime } from '#observe/follows-lifetime.ts'
import { hiddenHold } from '#observe/holds.ts'
import type { StatusSection } from '#session/status-section.ts'
import type { Colors } from '#ui/colors.ts'
import { markedLine } from '#ui/marked-line.ts'
import { expiryText } from '#ui/units.ts'
import { hasDeliveries } from './if-needed.ts'

/** The state of a client's certificate on one of the machines to which etcd-deploy copies it. */
export interface DeliveryStatus {
  client: string
  host: string
  directory: string
  /** Why the machine could not be read. */
  notSeen: string | null
  /** The expiry of the certificate on the machine. */
  notAfter: string | null
  daysLeft: number | null
  /**
   * True if it expires within 30 days, or within a year for a long-lived certificate. With `maintain` or a signer, also
   * in the last quarter of its lifetime.
   */
  due: boolean
  /** How the files differ from those in `pki/`, or that `reloadWith` has not succeeded. */
  differs: string | null
  /** What to do, if `up` alone cannot end the difference. */
  next?: readonly string[]
}

/** Has both `due` and `dueByLifetime`, because the machines are read before it is known which expiry rule applies. */
export type UnjudgedDelivery = DeliveryStatus & { dueByLifetime?: boolean }

interface Json {
  deliveries?: DeliveryStatus[]
}

/** The certificates of clients with `deliver`, on their machines. */
export const deliveriesSection: StatusSection<Json, UnjudgedDelivery[] | undefined> = {
  readMachines: async (context) =>
    hasDeliveries(context.cluster) ? (await import('./read-status.ts')).deliveriesStatus(context) : undefined,
  evaluate(facts, statuses) {
    // The host of a held member may be switched off.
    const expected = statuses?.filter(({ host, notSeen }) => notSeen === null || !hiddenHold(facts.observed, host))
    const deliveries = expected?.map(({ dueByLifetime = false, ...each }) =>
      followsLifetime(facts) ? { ...each, due: dueByLifetime } : each,
    )
    return { json: deliveries === undefined ? {} : { deliveries } }
  },
  needsAttention: ({ deliveries = [] }) =>
    deliveries.some(({ due, differs, notSeen }) => due || differs !== null || notSeen !== null),
  lines: deliveryLines,
  metrics: [
    {
      name: 'etcd_deploy_certificate_delivered',
      help: '0 if the machine of a client does not answer, lacks its present files, or has not reloaded them.',
      samples: ({ deliveries = [] }) =>
        deliveries.map(({ host, client, notAfter, differs }) => [
          { member: host, use: `client ${client}` },
          Number(notAfter !== null && differs === null),
        ]),
    },
  ],
  expiries: ({ deliveries = [] }) => deliveries.map((each) => ({ ...each, use: `client ${each.client}` })),
  certsColumn: ({ deliveries = [] }) => ({
    notAfter: deliveries.flatMap(({ notAfter }) => notAfter ?? []),
    isDue: deliveries.some(({ due }) => due),
  }),
}

function deliveryLines({ deliveries = [], operation }: Json & { operation: object | null }, colors: Colors): string[] {
  return deliveries.flatMap(({ client, host, notSeen, notAfter, daysLeft, due, differs, next }) => {
    const subject = `the client certificate of ${client}`
    if (notSeen !== null) return [markedLine('!', host, `${subject} cannot be checked: ${notSeen}`, colors)]
    const when = expiryText(daysLeft ?? 0, notAfter ?? '')
    // Suggest a limit that includes this certificate.
    const expiry = `${subject} ${when}: ${suggest`rotate-certs --if-expiring ${Math.max(30, (daysLeft ?? 0) + 1)}d`}`
    // Do not suggest `up` while an operation is unfinished.
    const advice = operation === null ? (next ?? [`to deliver it: ${suggest`up`}`]) : []
    const deliver = advice.map((line) => `    ${line}`)
    return [
      ...(due ? [markedLine('!', host, expiry, colors)] : []),
      ...(differs === null ? [] : [markedLine('±', host, `${subject}: ${differs}`, colors), ...deliver]),
    ]
  })
}
