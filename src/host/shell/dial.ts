import { randomBytes } from 'node:crypto'
import { Duplex } from 'node:stream'

import { DeployError } from '#base/errors.ts'
import { quote } from '#base/quote.ts'
import { shellFile } from '#base/shell-file.ts'
import { unlessAborted } from '../unless-aborted.ts'
import { write, type Process } from './process.ts'
import { tail } from './tail.ts'

/**
 * Opens a TCP connection from a host whose sshd forbids port forwarding. `process` is a shell on that host which waits
 * for a script. The script connects to the address, and its stdin and stdout become the returned socket.
 */
export async function dialThrough(
  process: Process,
  { host, address, port }: { host: string; address: string; port: number },
  signal: AbortSignal,
): Promise<Duplex> {
  const line = `connected-${randomBytes(8).toString('hex')}`
  const script = Buffer.from(`set -- ${[address, String(port), line].map(quote).join(' ')}\n${dial}`)
  const stderr = tail(4096)
  process.stderr.on('data', (chunk: Buffer) => stderr.add(chunk))
  const socket = new Duplex({
    read: () => void process.stdout.resume(),
    write: (chunk: Buffer, _, done) => void write(process, chunk).then(() => done(), done),
    destroy(error, done) {
      process.stdin.end()
      process.close()
      done(error)
    },
  })
  const connected = Promise.withResolvers<boolean>()
  // The script prints `line` once it is connected, and the login shell may print something before that. This is
  // undefined once the line has arrived: all further output is the data of the connection.
  let outputBeforeLine: Buffer | undefined = Buffer.alloc(0)
  process.stdout.on('data', (chunk: Buffer) => {
    if (outputBeforeLine === undefined) return void (socket.push(chunk) || process.stdout.pause())
    outputBeforeLine = Buffer.concat([outputBeforeLine.subarray(-line.length), chunk])
    const at = outputBeforeLine.indexOf(`${line}\n`)
    if (at === -1) return
    socket.push(outputBeforeLine.subarray(at + line.length + 1))
    outputBeforeLine = undefined
    connected.resolve(true)
  })
  process.stdout.on('end', () => socket.push(null))
  void process.ended.then(({ kind }) => {
    connected.resolve(false)
    if (kind === 'lost') socket.destroy()
  })
  void write(process, Buffer.concat([Buffer.from(`${script.length}\n`), script]))
  try {
    if (await unlessAborted(connected.promise, signal)) return socket
    const message = `${host} cannot connect to ${address}, port ${port}`
    throw new DeployError({ host, message, answered: stderr.text().trim() })
  } catch (error) {
    socket.destroy()
    throw error
  }
}

const dial = shellFile(import.meta.url, './dial.sh')
