import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { describe, test, type TestContext } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../../unit/steps/local-script.ts'

const applyLog = shellFile(import.meta.url, '../../../../../src/features/recovery/recover/apply-log.sh')

/** The member is busy for this time, far beyond its time for a start, and then applies its log. Returns whether the script has waited. */
async function waitsForLoading(
  bytes: number,
  busyMs: number,
  { onTestFinished, expect }: TestContext,
): Promise<boolean> {
  const folder = await temporaryFolder(onTestFinished)
  const [database, log] = [join(folder, 'db'), join(folder, 'log')]
  for (const file of [database, log]) writeFileSync(file, '')
  truncateSync(database, bytes)
  const loads = `const end = Date.now() + ${busyMs}; while (Date.now() < end); fs.writeFileSync(process.argv[1], 'applied')`
  const member = spawn(process.execPath, ['-e', `console.log(); ${loads}; setInterval(() => {}, 1000)`, log])
  onTestFinished(() => void member.kill('SIGKILL'))
  await once(member.stdout, 'data')
  await putPrograms(folder, { systemctl: `echo MainPID=${member.pid}; echo ActiveState=activating`, journalctl: '' })
  const args = [database, '2', '0', 'etcd', 'etcdctl', 'ca', 'cert', 'key', 'http://127.0.0.1:2379']
  expect(await runHere({ text: applyLog, args }, folder)).toMatchObject({ code: 0 })
  return readFileSync(log, 'utf8') === 'applied'
}

describe.skipIf(process.platform !== 'linux')('a survivor whose journal does not tell when raft runs', () => {
  test('is not stopped while it loads a large database, as that would lose the writes in its log', async (context) => {
    context.expect(await waitsForLoading(8e9, 6000, context)).toBe(true)
  })

  test('gets no more time for a small one, however busy it is', async (context) => {
    context.expect(await waitsForLoading(1e6, 20_000, context)).toBe(false)
  })
})
