import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'

import { expect, test } from 'vitest'

import { duplexOf } from '#host/openssh/forward.ts'

test('an answer arrives although ssh has exited before it is read, and the connection then closes', async () => {
  const child = spawn('sh', ['-c', 'read -r question; echo "answer to $question"'])
  const socket = duplexOf(child)
  socket.write('this\n')
  await once(child, 'exit')
  await sleep(50)
  expect(await text(socket)).toBe('answer to this\n')
  await expect.poll(() => socket.closed).toBe(true)
})

test('the connection closes by itself after the other side has closed it', async () => {
  const socket = duplexOf(spawn('true')).resume()
  await once(socket, 'close')
  expect(socket.errored).toBeNull()
})
