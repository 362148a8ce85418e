import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Server } from 'node:net'

import { describe, expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { mustRun } from '../../lab/process.ts'

const script = shellFile(import.meta.url, '../../../src/desired/free-port.sh')

async function freePort(after?: number): Promise<number> {
  return Number(await mustRun('sh', ['-euc', `${script}\nfree_port ${after ?? ''}`]))
}

async function listening(): Promise<number> {
  const server: Server = createServer((socket) => socket.resume()).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return (server.address() as AddressInfo).port
}

describe.skipIf(process.platform !== 'linux')('a free port', () => {
  test('is below the node ports of Kubernetes and the ephemeral ports, and the next one differs', async () => {
    const port = await freePort()
    expect(port).toBeLessThan(30_000)
    expect(await freePort(port)).toBeGreaterThan(port)
  })

  test('is not that of a listener', async () => {
    const port = await listening()
    expect(await freePort(port - 1)).toBeGreaterThan(port)
  })

  test('is not that of an outgoing connection, open or just closed', async () => {
    const socket = connect(await listening(), '127.0.0.1')
    await once(socket, 'connect')
    const { port } = socket.address() as AddressInfo
    expect(await freePort(port - 1)).toBeGreaterThan(port)
    await once(socket.end().resume(), 'close')
    expect(await freePort(port - 1)).toBeGreaterThan(port)
  })
})
