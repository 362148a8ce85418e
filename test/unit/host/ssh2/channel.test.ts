import { Duplex } from 'node:stream'

import { expect, it } from 'vitest'

import { drained } from '#host/ssh2/channel.ts'

it('ends the wait for a full socket without an error if the connection is reset', async () => {
  const socket = new Duplex({ highWaterMark: 1, read() {}, write() {} })
  socket.on('error', () => {})
  socket.write('more than fits')
  expect(socket.writableNeedDrain).toBe(true)
  const waiting = drained(socket)
  socket.destroy(new Error('read ECONNRESET'))
  await expect(waiting).resolves.toBeUndefined()
})
