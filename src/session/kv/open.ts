import { once } from 'node:events'
import type { Duplex } from 'node:stream'
import { connect } from 'node:tls'

import { DeployError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { KvClient } from '#etcd/kv/client.ts'
import { KvError } from '#etcd/kv/errors.ts'
import { Grpc } from '#etcd/kv/grpc.ts'
import { placeIn } from '#etcd/reported-url.ts'
import type { Host } from '#host/host.ts'
import type { NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import type { Session } from '../session.ts'

type Context = Pick<Session, 'cluster' | 'connections' | 'signal'>

/**
 * Connects to the member of a host through SSH, and logs in as etcdctl does there. The certificate and the password
 * come from the host, and stay in memory. Observe the hosts first: that finds members of other tools, and lends a
 * password that a host lacks. Close the client.
 */
export async function openKv(context: Context, name: NodeName): Promise<KvClient> {
  return openKvOn(hostOf(context.connections, name), accessOf(context, name), context.signal)
}

/** Works like `openKv`, also without an inventory. `args`: the arguments of use-member.sh. */
export async function openKvOn(host: Host, args: readonly string[], signal: AbortSignal): Promise<KvClient> {
  const line = await lineOn(host, args, signal)
  return new KvClient(new Grpc(host.name, await line.connect('h2', 30_000), signal), line.passwords)
}

/** Opens connections to the client port of a member, with the certificate of its host. */
export interface MemberLine {
  connect(protocol: 'h2' | 'http/1.1', timeoutMs: number): Promise<Duplex>
  passwords: Secret<Uint8Array>[]
}

export async function lineToMember(context: Context, name: NodeName): Promise<MemberLine> {
  return lineOn(hostOf(context.connections, name), accessOf(context, name), context.signal)
}

function accessOf({ cluster }: Context, name: NodeName): string[] {
  const node = cluster.nodes.find((each) => each.name === name)
  if (node === undefined) throw new TypeError(`${name} is no node`)
  return memberAccess(clusterOn(cluster, node), node)
}

async function lineOn(host: Host, args: readonly string[], interrupted: AbortSignal): Promise<MemberLine> {
  const access = await readAccess(host, args, interrupted)
  const open: MemberLine['connect'] = async (protocol, timeoutMs) => {
    const signal = AbortSignal.any([interrupted, AbortSignal.timeout(timeoutMs)])
    let socket: Duplex | undefined
    try {
      socket = await dial(host, access.url, signal)
      socket.on('error', () => {})
      return access.url.startsWith('https:') ? await secure(socket, protocol, access, signal) : socket
    } catch (error) {
      socket?.destroy()
      interrupted.throwIfAborted()
      const answered = signal.aborted ? `no answer within ${timeoutMs / 1000} s` : reasonIn(error as Error)
      throw new KvError({ host: host.name, tried: `connect to ${access.url}`, reason: 'unavailable', answered })
    }
  }
  return { connect: open, passwords: access.passwords }
}

interface Access {
  url: string
  ca: Buffer | undefined
  cert: Buffer | undefined
  key: Secret<Buffer> | undefined
  passwords: Secret<Uint8Array>[]
}

async function readAccess(host: Host, args: readonly string[], signal: AbortSignal): Promise<Access> {
  const script = { text: readAccessScript, args }
  const chunks: Buffer[] = []
  // These secrets bypass the output of sudo, which sudo may record.
  const stdoutTo = (chunk: Uint8Array): void => void chunks.push(Buffer.from(chunk))
  const what = 'read how to reach the member'
  const { code, stderr } = await runScript(host, script, { what, signal, timeoutMs: 30_000, stdoutTo })
  const lines = Buffer.concat(chunks).toString().split('\n')
  const all = (word: string): string[] =>
    lines.flatMap((line) => (line.startsWith(`${word} `) ? [line.slice(word.length + 1)] : []))
  const files = (word: string): Buffer[] => all(word).map((text) => Buffer.from(text, 'base64'))
  const [[url], [ca], [cert], [key]] = [all('url'), files('ca'), files('cert'), files('key')]
  if (code !== 0 || url === undefined)
    throw new DeployError({
      host: host.name,
      message: `could not ${what}`,
      answered: stderr,
      next: suggest`status`,
    })
  const firstLine = (file: Buffer): Buffer => (file.includes('\n') ? file.subarray(0, file.indexOf('\n')) : file)
  const passwords = files('password').map((file) => new Secret(firstLine(file)))
  return { url, ca, cert, key: key && new Secret(key), passwords }
}

async function dial(host: Host, url: string, signal: AbortSignal): Promise<Duplex> {
  const place = placeIn(url)
  if (place === undefined) throw new Error('this is no valid URL')
  try {
    return await host.dial(place.address, place.port, signal)
  } catch (error) {
    if (signal.aborted || host.dialByShell === undefined) throw error
    return host.dialByShell(place.address, place.port, signal)
  }
}

async function secure(
  socket: Duplex,
  protocol: string,
  { ca, cert, key }: Access,
  signal: AbortSignal,
): Promise<Duplex> {
  const secured = connect({
    socket,
    ALPNProtocols: [protocol],
    ca: ca ?? [],
    rejectUnauthorized: ca !== undefined,
    // As in Go, an intermediate CA is trusted without its root.
    allowPartialTrustChain: true,
    // SSH has proven the host already.
    checkServerIdentity: () => undefined,
    ...(cert && key && { cert, key: key.reveal() }),
  })
  secured.on('error', () => {})
  await once(secured, 'secureConnect', { signal })
  return secured
}

function reasonIn(error: Error): string {
  // OpenSSL surrounds its reason with addresses and the names of its source files.
  const ofTls = /:SSL routines:[^:]*:([^:]+)/.exec(error.message)?.[1]
  if (ofTls !== undefined) return `the TLS handshake failed: ${ofTls}`
  return error instanceof DeployError && error.answered ? `${error.message}: ${error.answered}` : error.message
}

const readAccessScript = shellFile(import.meta.url, './read-access.sh')
