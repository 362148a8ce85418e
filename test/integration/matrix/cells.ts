import { seededRandom } from '../../instruments/seeded.ts'
import { coveringRows, type Row } from './pairwise.ts'

/** `up` must work with every pair of these values. */
export const factors = {
  members: ['1', '3', '5', '7'],
  etcd: ['3.3', '3.4', '3.5', '3.6', '3.7'],
  tls: ['mutual', 'server', 'off'],
  login: ['root', 'deploy', 'ops'],
  reach: ['direct', 'bastion', 'no-forwarding'],
  network: ['IPv4', 'IPv6'],
  paths: ['default', 'own'],
  auth: ['auth-off', 'auth-on'],
} as const

export type Values = Row<typeof factors>

export interface Cell {
  /** Lists all values. Test reports show this name, and `vitest -t` accepts it. */
  name: string
  values: Values
}

/** The lab has five plain hosts. Seven members also need the host that forbids forwarding and the one behind the bastion. */
function possible({ members, reach }: Partial<Values>): boolean {
  return !(members === '7' && reach === 'direct')
}

/** Each run computes the same cells, so a name means the same cell in each report. */
export const allCells: readonly Cell[] = coveringRows(factors, possible, seededRandom(1)).map(named)

/** These have one release of etcd and every other value but five members, and etcd's auth with and without support by `up`. */
export const usualCells: readonly Cell[] = (
  [
    { members: '1', tls: 'mutual', login: 'deploy', reach: 'bastion', network: 'IPv4', paths: 'own', auth: 'auth-on' },
    { members: '3', tls: 'server', login: 'ops', reach: 'direct', network: 'IPv6', paths: 'default', auth: 'auth-on' },
    {
      members: '7',
      tls: 'off',
      login: 'root',
      reach: 'no-forwarding',
      network: 'IPv4',
      paths: 'own',
      auth: 'auth-off',
    },
  ] as const
).map((values) => named({ ...values, etcd: '3.6' }))

function named(values: Values): Cell {
  const { members, etcd, tls, login, reach, network, paths, auth } = values
  return {
    values,
    name: [`${members} x etcd ${etcd}`, tls, login, reach, network, `${paths} paths`, auth].join(', '),
  }
}
