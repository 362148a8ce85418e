import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { describe, test, type TestContext } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { runBlocks } from '#host/shell/run.ts'
import { startMember } from '#steps/scripts/start-and-restart.ts'
import { localShell, runOptions } from '../../../unit/host/local-shell.ts'
import { putPrograms, temporaryFolder } from '../../../unit/steps/local-script.ts'

const bytes = 400e6

/** Node.js cannot map a file, but the kernel counts new memory in the same way. */
const reading = 'const read = []; setInterval(() => read.length < 40 && read.push(Buffer.alloc(1e7, 1)), 500)'
const reads = [process.execPath, '-e', `${reading}; console.log()`] as const
/** Not Node.js: the kernel would count the pages of its large program whenever the processes of other tests use them. */
const idles = ['/bin/sh', '-c', 'echo; exec /bin/sleep 600'] as const

/** A host whose member is this program. The member is ready, and etcdctl answers, once `finish` was called. */
async function hostWith([program, ...args]: readonly [string, ...string[]], { onTestFinished }: TestContext) {
  const folder = await temporaryFolder(onTestFinished)
  const [database, finished] = [join(folder, 'member/snap/db'), join(folder, 'finished')]
  mkdirSync(join(folder, 'member/snap'), { recursive: true })
  writeFileSync(database, '')
  truncateSync(database, bytes)
  const member = spawn(program, args, { env: { ETCD_DATA_DIR: folder } })
  onTestFinished(() => void member.kill('SIGKILL'))
  await once(member.stdout, 'data')
  await putPrograms(folder, {
    systemctl: `echo MainPID=${member.pid}; [ -e ${finished} ] && echo ActiveState=active || echo ActiveState=activating`,
    etcdctl: `case $* in *hashkv* | *compaction*) until [ -e ${finished} ] || [ ! -d ${folder} ]; do sleep 0.2; done ;; esac`,
    journalctl: '',
  })
  const access = ['etcd', join(folder, 'etcdctl'), 'ca', 'cert', 'key', 'http://127.0.0.1:2379']
  return {
    folder,
    access,
    /** Lets the work end at the first report after this time. */
    async run(text: string, words: string[], afterMs = 0) {
      const totals = new Set<number>()
      const endMs = performance.now() + afterMs
      const onProgress = (_: number, total: number): void => {
        totals.add(total)
        if (performance.now() >= endMs) writeFileSync(finished, '')
      }
      const script = { text: `PATH=${folder}:$PATH\n${text}`, args: words }
      const { blocks } = await runBlocks(localShell(), [script], runOptions({ onProgress, timeoutMs: 100_000 }))
      return { ...blocks[0], totals: [...totals] }
    },
  }
}

describe.skipIf(!existsSync('/proc/self/clear_refs'))('a large database', { concurrent: true }, () => {
  test('shows how far it is loaded, and gets more time than the deadline for that', async (context) => {
    const { access, run } = await hostWith(reads, context)
    const ran = await run(startMember, ['10', '/nowhere', '', ...access], 11_000)
    context.expect(ran).toMatchObject({ code: 0, totals: [bytes] })
    context.expect(ran.stdout).toMatch(/state loading its data\nstate healthy\n$/)
  })

  test('gets no more time if its member only waits', async (context) => {
    const { access, run } = await hostWith(idles, context)
    const ran = await run(startMember, ['8', '/nowhere', '', ...access])
    context.expect(ran).toMatchObject({ code: 1, totals: [] })
    context.expect(ran.stdout).not.toMatch(/load/)
  })

  test('shows how far a program of a job has read it', async (context) => {
    const { folder, run } = await hostWith(idles, context)
    const readers = shellFile(import.meta.url, '../../../../src/observe/disk/report-readers.sh')
    const job = `report_readers ${bytes} "$1/member/"
      head -c -32 "$1/member/snap/db" | until [ -e "$1/finished" ] || [ ! -d "$1" ]; do sleep 0.2; done; end_report`
    context.expect(await run(readers + job, [folder])).toMatchObject({ code: 0, totals: [bytes] })
  })

  test.for([
    ['compacted', shellFile(import.meta.url, '../../../../src/features/space/compact.sh'), ''],
    ['hashed', shellFile(import.meta.url, '../../../../src/observe/integrity/hashkv.sh'), '60'],
  ] as const)('shows how far it is %s', async ([, text, second], context) => {
    const { access, run } = await hostWith(reads, context)
    context.expect(await run(text, [...access, '7', second, String(bytes)])).toMatchObject({ code: 0, totals: [bytes] })
  })
})
