import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test, type TestContext } from 'vitest'

import type { Script } from '#host/host.ts'
import { runBlocks } from '#host/shell/run.ts'
import { localShell, runOptions } from '../../../unit/host/local-shell.ts'
import { putPrograms, temporaryFolder } from '../../../unit/steps/local-script.ts'

/** Runs a script whose `sync` is this shell code. The log has the arguments of each call. */
async function withSync(context: TestContext, sync: string, script: (folder: string) => Script) {
  const folder = await temporaryFolder(context.onTestFinished)
  mkdirSync(join(folder, 'bin'))
  writeFileSync(join(folder, 'log'), '')
  await putPrograms(join(folder, 'bin'), { sync: `echo "sync $*" >>${folder}/log; ${sync}` })
  // The sync after a block runs outside its subshell, so the block cannot replace the program.
  const shell = localShell()
  const launch: typeof shell.launch = async (...given) => {
    const process = await shell.launch(...given)
    const write = process.stdin.write.bind(process.stdin)
    process.stdin.write = (chunk: Buffer, ...rest: []) => {
      const text = chunk
        .toString()
        .replace(/^\d+\n/, '')
        .replace('PATH=/usr', `PATH=${folder}/bin:/usr`)
      return write(`${Buffer.byteLength(text)}\n${text}`, ...rest)
    }
    return process
  }
  const { blocks, stderr } = await runBlocks({ ...shell, launch }, [script(folder)], runOptions())
  return { folder, code: blocks[0]?.code, stderr, log: readFileSync(join(folder, 'log'), 'utf8') }
}

test('a script that only reads syncs nothing', async (context) => {
  expect(await withSync(context, ':', () => ({ text: ':', args: ['/etc'] }))).toMatchObject({ code: 0, log: '' })
})

test('after a change, also a failed one, each file system of its paths is synced once', async (context) => {
  const args = ['/dev/shm/no/such file', '/dev/shm/other', 'relative', '/etc/passwd']
  const { code, log } = await withSync(context, ':', () => ({ text: 'exit 7', args, changes: true }))
  expect(code).toBe(7)
  expect(log).toMatch(/^sync -f -- \/etc\/+ [^\n]*\n$/)
  expect(log.match(/\/dev\/shm/g)).toHaveLength(1)
})

test('a change fails if the disk cannot save it', async (context) => {
  const sync = '[ "$1" != --help ] || { echo --file-system; exit 0; }; exit 1'
  const { code, stderr } = await withSync(context, sync, () => ({ text: ':', changes: true }))
  expect(code).toBe(1)
  expect(stderr).toContain('could not be written to the disk')
})

test('an old sync without -f syncs everything', async (context) => {
  const { code, log } = await withSync(context, '[ $# = 0 ]', () => ({ text: ':', changes: true }))
  expect(code).toBe(0)
  expect(log).toMatch(/\nsync \n$/)
})

test('move_file syncs before and after the rename', async (context) => {
  const { folder, log } = await withSync(context, 'ls "$3" | grep -x "[ab]" >>"$3/log"', (folder) => ({
    text: ': >"$1/a"; move_file "$1/a" "$1/b"',
    args: [folder],
  }))
  expect(log).toBe(`sync -f -- ${folder}/\na\nsync -f -- ${folder}/\nb\n`)
})

test.for([
  ['sync (GNU coreutils) 8.22', '--'],
  ['sync (uutils coreutils) 0.8.0', '-d --'],
])('sync_files asks %s once, and then syncs only its files', async ([version, options], context) => {
  const { log } = await withSync(context, `echo '${version}'`, () => ({ text: 'sync_files /a "/b c"; sync_files /d' }))
  expect(log).toBe(`sync --version\nsync ${options} /a /b c\nsync ${options} /d\n`)
})

test('no script gives a file to sync without an option, as the uutils would sync all file systems', () => {
  const plain = /^[^#\n]*(?<![\w-])sync (?:-- )?["/$](?!\{ed_sync_data)|^[^#\n]*(?<![\w-])sync --(?: &)?$/m
  const scripts = globSync(['src/**/*.sh', 'docs/examples/**/*.ts'])
  expect(scripts.filter((path) => plain.test(readFileSync(path, 'utf8')))).toEqual([])
})

test('scripts rename and sync only with the functions of durable.sh', () => {
  const ownWays = [
    /^src\/host\/shell\//,
    // systemd runs these without the controller's functions.
    /\/job\/|(catalog|defrag-file|refuse-if-replaced)\.sh$/,
    // These move complete files within one file system, or within a directory that is renamed afterwards.
    /(install-and-prove|data-owners|build-data)\.sh$/,
    // This snapshot stays only until it is downloaded.
    /snapshots\/save\.sh$/,
    // The user's command may have written to any file system.
    /write-mark\.sh$/,
  ]
  const calls = globSync('src/**/*.sh')
    .filter((path) => !ownWays.some((way) => way.test(path)))
    .filter((path) => /^[^#\n]*(?<![\w-])(mv|sync)( |;|$)/m.test(readFileSync(path, 'utf8')))
  expect(calls).toEqual([])
})
