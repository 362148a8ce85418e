import { hash } from 'node:crypto'

import { certificatesIn } from '../model/certificates.ts'
import { serves } from '../model/etcd.ts'
import { textOf } from '../model/files.ts'
import { matches } from '../model/passwords.ts'
import type { Machine } from '../model/world.ts'
import type { Call } from './call.ts'

/** How a request to the member of a host gets the rights of root. */
export interface Login {
  /** etcd rejects a request without a password. */
  wantsUser: boolean
  /** The host has log-in.sh, or was lent it. */
  hasProgram: boolean
  /** The last line of etcdctl, if the request fails for lack of a login. */
  error?: string
  /** The line of `report_login`. */
  report?: string
}

export const noUser = 'Error: etcdserver: user name is empty'

/** log-in.sh. `certificate` is the path of etcdctl's certificate, unless it speaks http. */
export function logIn(
  { world, machine, loan }: Pick<Call, 'world' | 'machine' | 'loan'>,
  service: string,
  certificate = '',
): Login {
  const read = (path: string): string => loan.files.get(path) ?? textOf(machine, path)
  const program = read(`${loan.folder ?? `/etc/${service}-login`}/etcdctl-as-root`)
  const auth = machine.data?.store.auth
  const wantsUser = auth?.isOn === true && userByCertificate(machine, certificate) !== 'root'
  const login = { wantsUser, hasProgram: program !== '' }
  if (!wantsUser) return login
  const paths = /passwords='(.*)'/.exec(program)?.[1]?.split(' ') ?? []
  const files = paths.flatMap((path) => read(path) || [])
  if (files.length === 0) return { ...login, error: noUser, report: '#@ login missing' }
  // A login goes through raft, and a learner accepts none.
  if (!serves(world, machine)) return { ...login, error: 'Error: context deadline exceeded' }
  const accepted = files.find((file) => matches(passwordIn(file), auth.users['root']?.hash))
  if (accepted !== undefined) return { ...login, report: `#@ login accepted ${hash('sha256', accepted)}` }
  const error = 'Error: etcdserver: authentication failed, invalid user ID or password'
  return { ...login, error, report: '#@ login wrong' }
}

export function passwordIn(file: string): string {
  return file.split('\n')[0] ?? ''
}

function userByCertificate(machine: Machine, path: string): string | undefined {
  const { environment = {} } = machine.process ?? {}
  if (environment['ETCD_CLIENT_CERT_AUTH'] !== 'true' || !speaksTls(environment['ETCD_LISTEN_CLIENT_URLS'])) return
  return certificatesIn(textOf(machine, path))[0]?.commonName
}

/** `choose_url` in endpoint.sh: of the URLs on loopback, only the last one counts. */
function speaksTls(listens = ''): boolean {
  const { loopback = [], other = [] } = Object.groupBy(listens.split(','), (url) =>
    /\/\/(127\.|0\.0\.0\.0)/.test(url) ? 'loopback' : 'other',
  )
  return [...loopback.slice(-1), ...other].some((url) => url.startsWith('https:'))
}
