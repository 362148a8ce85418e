import type { FilePut } from '#host/host.ts'
import { isTrusted } from '../model/certificates.ts'
import { serves } from '../model/etcd.ts'
import { textOf } from '../model/files.ts'
import type { Scene } from '../model/service.ts'
import type { Machine } from '../model/world.ts'
import { logIn, type Login } from './log-in.ts'

/** One run of a script on a host. */
export interface Call extends Scene {
  machine: Machine
  /** A script that precedes another one removes its own arguments, like `shift`. */
  args: string[]
  files: readonly FilePut[]
  /** The files that the host has while this connection lasts, and their directory if the script is to use them. */
  loan: { files: Map<string, string>; folder: string | undefined }
  /** What the script reads from descriptor 3. */
  input: Buffer | undefined
  /** Lets the other hosts of the wave run their scripts. */
  wait(): Promise<void>
  /** Marks a moment inside the script at which the controller may die. */
  mayBeCut(): void
}

/** Does to the model what a script does to a host, and returns its output. */
export type Model = (call: Call) => string | void | Promise<string | void>

/** Models by the path of their script below src/. A script that is written in TypeScript has its whole text as its key. */
export type Models = Record<string, Model>

/** Ends a script with an exit status other than 0. */
export class ScriptFailure extends Error {
  readonly stdout: string
  readonly code: number

  constructor(stderr: string, stdout = '', code = 1) {
    super(stderr)
    this.stdout = stdout
    this.code = code
  }
}

/** The arguments of use-member.sh. */
export interface Access {
  service: string
  /** Whether etcdctl gets an answer from the member of this host. */
  connects(): boolean
  logIn(): Login
}

export function takeAccess(call: Call): Access {
  const { machine, args } = call
  const [service = '', etcdctl = '', ca, cert, , lines = ''] = args.splice(0, 6)
  const [, foundPid, , , foundCa, foundCert] = lines.split('\n')
  const connects = (): boolean => {
    const { process } = machine
    if (process?.isReady !== true) return false
    const isFound = String(process.pid) === foundPid
    if (!isFound && (process.unit !== service || !machine.files.has(etcdctl))) return false
    const { environment, clientCas } = process
    if (environment['ETCD_LISTEN_CLIENT_URLS']?.includes('https:') !== true) return true
    return (
      isTrusted(textOf(machine, environment['ETCD_CERT_FILE']), textOf(machine, isFound ? foundCa : ca)) &&
      (clientCas === '' || isTrusted(textOf(machine, isFound ? foundCert : cert), clientCas))
    )
  }
  return { service, connects, logIn: () => logIn(call, service, cert) }
}

/** Fails the script unless the member of this host can commit a request. */
export function needQuorum(call: Call, access: Access): void {
  if (!access.connects() || !serves(call.world, call.machine)) throw new ScriptFailure(noAnswer)
  const { error } = access.logIn()
  if (error !== undefined) throw new ScriptFailure(error)
}

export const noAnswer = 'Error: context deadline exceeded'

export function linesOf(lines: readonly (string | false | undefined)[]): string {
  return lines.map((line) => (typeof line === 'string' ? `${line}\n` : '')).join('')
}
