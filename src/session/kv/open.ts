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
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { Host } from '#host/host.ts'
import type { NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import type { Session } from '../session.ts'

type Context = Pick<Session, 'cluster' | 'connections' | 'signal'>

/**
 * Opens a gRPC client to a host's member, tunnelled through SSH. It logs in with the certificate and password that
 * etcdctl uses on that host; they stay in memory. The caller must close the client.
 *
 * Read the state of the hosts before this call: that detects members that other tools have set up, and sends root's
 * password to a host that lacks it.
 */
export async function openKv(context: Context, name: NodeName): Promise<KvClient> {
  return openKvOn(hostOf(context.connections, name), accessArguments(context, name), context.signal)
}

/**
 * Like `openKv`, but needs no inventory. `args` tell the script on the host how to reach the member (use-member.sh).
 */
export async function openKvOn(host: Host, args: readonly string[], signal: AbortSignal): Promise<KvClient> {
  const connector = await connectorOn(host, args, signal)
  return new KvClient(new Grpc(host.name, await connector.connect('h2', 30_000), signal), connector.passwords)
}

/**
 * A way to one member's client port, through SSH. `connect` opens a connection with the certificate of its host.
 * `passwords` are the passwords of etcd's user root that the host has.
 */
export interface MemberConnector {
  connect(protocol: 'h2' | 'http/1.1', timeoutMs: number): Promise<Duplex>
  passwords: Secret<Uint8Array>[]
}

/** Like `openKv`, for a caller that opens its own connections to the member. */
export async function memberConnector(context: Context, name: NodeName): Promise<MemberConnector> {
  return connectorOn(hostOf(context.connections, name), accessArguments(context, name), context.signal)
}

function accessArguments({ cluster }: Context, name: NodeName): string[] {
  const node = cluster.nodes.find((each) => each.name === name)
  if (node === undefined) throw new TypeError(`${name} is no node`)
  return memberAccess(clusterOn(cluster, node), node)
}

async function connectorOn(host: Host, args: readonly string[], interrupted: AbortSignal): Promise<MemberConnector> {
  const access = await readAccess(host, args, interrupted)
  const open: MemberConnector['connect'] = async (protocol, timeoutMs) => {
    const signal = AbortSignal.any([interrupted, AbortSignal.timeout(timeoutMs)])
    let socket: Duplex | undefined
    try {
      socket = await dial(host, access.url, signal)
      // An 'error' event without a listener would end the process.
      socket.on('error', () => {})
      return access.url.startsWith('https:') ? await startTls(socket, protocol, access, signal) : socket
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
  // sudo may record what a script prints. With `stdoutTo`, the output, which has secrets, bypasses it.
  const stdoutTo = (chunk: Uint8Array): void => void chunks.push(Buffer.from(chunk))
  const what = 'read how to reach the member'
  const { code, stderr } = await runScript(host, script, { what, signal, timeoutMs: 30_000, stdoutTo })
  // Each line is a word and a value. The values of files are in base64.
  const lines = Buffer.concat(chunks).toString().split('\n')
  const valuesOf = (word: string): string[] =>
    lines.flatMap((line) => (line.startsWith(`${word} `) ? [line.slice(word.length + 1)] : []))
  const files = (word: string): Buffer[] => valuesOf(word).map((text) => Buffer.from(text, 'base64'))
  const [url] = valuesOf('url')
  const [ca] = files('ca')
  const [cert] = files('cert')
  const [key] = files('key')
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
  const endpoint = socketAddressIn(url)
  if (endpoint === undefined) throw new Error('this is no valid URL')
  try {
    return await host.dial(endpoint.address, endpoint.port, signal)
  } catch (error) {
    // The SSH server may forbid port forwarding, so try again through a command on the host.
    if (signal.aborted || host.dialByShell === undefined) throw error
    return host.dialByShell(endpoint.address, endpoint.port, signal)
  }
}

async function startTls(
  socket: Duplex,
  protocol: string,
  { ca, cert, key }: Access,
  signal: AbortSignal,
): Promise<Duplex> {
  const secured = connect({
    socket,
    ALPNProtocols: [protocol],
    ca: ca ?? [],
    // The host names no CA if its etcdctl does not verify the member either.
    rejectUnauthorized: ca !== undefined,
    // As in Go, an intermediate CA is trusted without its root.
    allowPartialTrustChain: true,
    // Skip the check of the host name, as SSH has already authenticated the host.
    checkServerIdentity: () => undefined,
    ...(cert && key && { cert, key: key.reveal() }),
  })
  secured.on('error', () => {})
  await once(secured, 'secureConnect', { signal })
  return secured
}

function reasonIn(error: Error): string {
  // OpenSSL surrounds its reason with addresses and the names of its source files.
  const tlsReason = /:SSL routines:[^:]*:([^:]+)/.exec(error.message)?.[1]
  if (tlsReason !== undefined) return `the TLS handshake failed: ${tlsReason}`
  return error instanceof DeployError && error.answered ? `${error.message}: ${error.answered}` : error.message
}

const readAccessScript = shellFile(import.meta.url, './read-access.sh')
