/** This separate controller process can be killed. It logs in with OpenSSH and starts a command that takes a long time. */
import { connect } from '#host/connect.ts'
import type { SshTarget } from '#inventory/model.ts'

const target = JSON.parse(process.argv[2] ?? '') as SshTarget
const signal = new AbortController().signal
const connection = await connect(target, 'node1', {
  signal,
  timeoutMs: 15_000,
  revealSecret: () => Promise.reject(new Error('no secret must be requested')),
})
if (connection.kind === 'unreachable') throw connection.error
const onLine = (_: number, line: string): void => console.log(line)
await connection.host.run([{ text: 'echo began; sleep 100' }], { what: 'test', signal, timeoutMs: 200_000, onLine })
