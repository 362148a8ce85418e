import { execFileSync } from 'node:child_process'
import { mkdirSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { describe, expect, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { sealed } from '../../../../unit/etcd/bbolt-file.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../../unit/steps/local-script.ts'

const script = (path: string): string => shellFile(import.meta.url, `../../../../../src/${path}.sh`)

describe.skipIf(process.platform !== 'linux')('on a host', () => {
  test('a database is found after its directory was renamed, and not that of the next member', async (context) => {
    const data = await temporaryFolder(context.onTestFinished)
    const put = (folder: string): string => {
      mkdirSync(join(data, folder, 'snap'), { recursive: true })
      writeFileSync(join(data, folder, 'snap/db'), 'data')
      return join(data, folder, 'snap/db')
    }
    const path = put('member')
    const inode = String(statSync(path, { bigint: true }).ino)
    renameSync(join(data, 'member'), join(data, 'member.2026-01-02T000000Z'))
    for (const folder of ['member', 'member.2026-01-01T000000Z', 'member.2030-01-01T000000Z']) put(folder)
    const find = async (...args: string[]) =>
      (await runHere({ text: script('observe/data/find-file'), args: [...args, data] })).stdout
    expect(await find(path, inode)).toBe(`${inode} 4 ${data}/member.2026-01-02T000000Z/snap/db\n`)
    expect(await find(join(data, 'backup.db'), '')).toBe('')
  })

  test('a database is read ahead without a wait for its disk', async (context) => {
    const pipe = join(await temporaryFolder(context.onTestFinished), 'db')
    execFileSync('mkfifo', [pipe])
    const { code } = await runHere({ text: script('features/recovery/recover/warm-database'), args: [pipe] })
    expect(code).toBe(0)
    // This ends only if the pipe has a reader.
    await writeFile(pipe, 'data')
  })

  test('a large backup with a flipped byte fails its checksum', async (context) => {
    const file = join(await temporaryFolder(context.onTestFinished), 'backup.db')
    const bytes = sealed(Buffer.alloc(17 * 2 ** 20))
    const verify = async (): Promise<number> => {
      writeFileSync(file, bytes)
      return (await runHere({ text: script('snapshots/verify-checksum'), args: [file] })).code
    }
    expect(await verify()).toBe(0)
    bytes[9000] = 1
    expect(await verify()).toBe(65)
  })

  test.for([
    ['echo Deprecated >&2; echo \'{"hash":1}\'', { code: 0, stdout: '{"hash":1}\n' }],
    ['printf "panic: bad page\\ngoroutine 1\\n" >&2; exit 2', { code: 65, stderr: 'panic: bad page\n' }],
    ['kill -KILL $$', { code: 1 }],
  ] as const)('only a tool that has run can reject a database: %s', async ([etcdutl, result], context) => {
    const folder = await temporaryFolder(context.onTestFinished)
    await putPrograms(folder, { etcdutl })
    const tool = join(folder, 'etcdutl')
    const found = await runHere({ text: script('features/recovery/on-hosts/examine-database'), args: [tool, '', tool] })
    expect({ ...found, stderr: found.stderr.replace(/\n*$/, '\n') }).toMatchObject(result)
  })
})
