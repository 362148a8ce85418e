import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { join } from 'node:path'

import { describe, test, type TestContext } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../../unit/steps/local-script.ts'

const text = shellFile(import.meta.url, '../../../../../src/features/recovery/recover/look-for-leader.sh')

/**
 * The member opens its peer port, which a leader dials, and then waits idly for `delayMs`, as for its check of a dead
 * peer. It is ready as soon as it accepts the connection. Its log is empty. Returns whether the script has waited.
 */
async function waitsForLeader(delayMs: number, patienceS: number, { onTestFinished }: TestContext) {
  const folder = await temporaryFolder(onTestFinished)
  const ready = join(folder, 'ready')
  const program = `const server = net.createServer(() => fs.writeFileSync(process.argv[1], '')).listen(0, '127.0.0.1', () => {
    fs.writeSync(1, String(server.address().port))
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${delayMs})
  })`
  const member = spawn(process.execPath, ['-e', program, ready])
  onTestFinished(() => void member.kill('SIGKILL'))
  const port = Number(await once(member.stdout, 'data'))
  const leader = connect(port, '127.0.0.1').on('error', () => {})
  onTestFinished(() => void leader.destroy())
  const systemctl = `echo MainPID=${member.pid}
    if [ -e ${ready} ]; then echo ActiveState=active; : >${ready}.seen; else echo ActiveState=activating; fi`
  await putPrograms(folder, { systemctl, journalctl: '' })
  const hexPort = port.toString(16).toUpperCase().padStart(4, '0')
  const args = [hexPort, '2', String(patienceS), 'etcd', 'etcdctl', 'ca', 'cert', 'key', 'http://127.0.0.1:2379']
  const { code } = await runHere({ text, args }, folder)
  return { code, sawLeader: (await runHere({ text: 'test -e "$1"', args: [`${ready}.seen`] })).code === 0 }
}

describe.skipIf(process.platform !== 'linux').concurrent('a survivor that has not yet answered its peers', () => {
  test('is not taken to have no leader, however quiet it is', async (context) => {
    context.expect(await waitsForLeader(5000, 60, context)).toEqual({ code: 0, sawLeader: true })
  })

  test('counts as unable to start after the time for a start', async (context) => {
    context.expect(await waitsForLeader(60_000, 2, context)).toEqual({ code: 7, sawLeader: false })
  })
})
