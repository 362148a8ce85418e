import { execFileSync, spawn } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { appendFile, chmod, mkdir, mkdtemp, readdir, readFile, stat, symlink, writeFile } from 'node:fs/promises'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { Transform } from 'node:stream'
import { gzipSync } from 'node:zlib'

import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'

import type { FilePut } from '#host/host.ts'
import { runBlocks } from '#host/shell/run.ts'
import type { RootShell } from '#host/shell/shell.ts'
import { stopClock } from '../../clock.ts'
import { interpreters, localShell, runOptions } from '../../unit/host/local-shell.ts'
import { recordingSudo } from '../../unit/host/recording-sudo.ts'

const owner = userInfo().username
const group = execFileSync('id', ['-gn']).toString().trim()

/** Root installs the files on a host. Another user could not write into a file that already has such a mode. */
const readOnly = (mode: number): number => (userInfo().uid === 0 ? mode : mode | 0o200)

let folder: string
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "it's a folder-"))
})

function put(name: string, bytes: Buffer, more: Partial<FilePut> = {}): FilePut {
  const content = { kind: 'bytes' as const, bytes, sha256: createHash('sha256').update(bytes).digest('hex') }
  return { path: join(folder, name), content, mode: 0o640, owner, group, ...more }
}

async function compressed(name: string, bytes: Buffer, gzip: Buffer): Promise<FilePut> {
  const path = join(folder, `${name}.source.gz`)
  await writeFile(path, gzip)
  const sha256 = createHash('sha256').update(bytes).digest('hex')
  const content = { kind: 'file' as const, path: '', size: bytes.length, sha256, gzip: { path, size: gzip.length } }
  return put(name, bytes, { content })
}

function corrupt(file: FilePut): FilePut {
  return { ...file, content: { ...file.content, sha256: '0'.repeat(64) } }
}

const logins = [
  ...interpreters.map((interpreter) => ({ interpreter, way: 'as root' })),
  { interpreter: 'sh', way: 'through a sudo that records', sudo: recordingSudo() },
]

describe.skipIf(process.platform !== 'linux').each(logins)('install_files under $interpreter, $way', (login) => {
  const shell = localShell(login)
  const install = async (files: FilePut[], more = {}) =>
    runBlocks(shell, [{ text: 'install_files', files }], runOptions(more))

  it('writes complete files of any name and size, with their mode', async () => {
    const files = [
      put('plain', Buffer.from('a\n')),
      put("it's $HOME * \\n", randomBytes(100_000), { mode: 0o600 }),
      put('empty', Buffer.alloc(0), { mode: 0o755 }),
      put('.hidden', randomBytes(3_000_000), { mode: readOnly(0o444) }),
    ]
    const progress: number[] = []
    const { blocks } = await install(files, { onUpload: (sent: number) => progress.push(sent) })
    expect(blocks).toEqual([{ code: 0, stdout: '' }])
    for (const file of files) {
      if (file.content.kind === 'bytes') expect((await readFile(file.path)).equals(file.content.bytes)).toBe(true)
      expect((await stat(file.path)).mode & 0o7777).toBe(file.mode)
    }
    expect(await readdir(folder)).toHaveLength(files.length)
    expect(progress.at(-1)).toBe(3_100_002)
  })

  it.each([
    ['a file of the controller', 5_000_000],
    ['a file that does not fit into memory', 70_000_000],
  ])('streams %s', async (_, size) => {
    const bytes = randomBytes(size)
    const source = join(folder, 'source')
    await writeFile(source, bytes)
    const sha256 = createHash('sha256').update(bytes).digest('hex')
    // The file has grown since it was measured: the additional bytes must not become part of the next file
    await appendFile(source, 'more')
    const copy = put('copy', bytes, { content: { kind: 'file', path: source, size: bytes.length, sha256 } })
    await install([copy, put('next', Buffer.from('next'))])
    expect(await readFile(join(folder, 'next'), 'utf8')).toBe('next')
    expect((await readFile(join(folder, 'copy'))).equals(bytes)).toBe(true)
  })

  it('sends the compressed copy of a file if there is one, and verifies the unpacked content', async () => {
    const bytes = Buffer.alloc(3_000_000, 'so much of the same ')
    const counted = localShell(login)
    const files = [await compressed('program', bytes, gzipSync(bytes)), put('next', Buffer.from('next'))]
    const progress: number[][] = []
    const onUpload = (...at: number[]): unknown => progress.push(at)
    await runBlocks(counted, [{ text: 'install_files', files }], runOptions({ onUpload }))
    expect((await readFile(join(folder, 'program'))).equals(bytes)).toBe(true)
    expect(await readFile(join(folder, 'next'), 'utf8')).toBe('next')
    expect(counted.cost.bytesSent).toBeLessThan(100_000)
    const total = gzipSync(bytes).length + 4
    expect(progress.at(-1)).toEqual([total, total])
  })

  it.each([
    ['is not a gzip file', (packed: Buffer) => randomBytes(packed.length), ''],
    ['ends too early', (packed: Buffer) => packed.subarray(0, packed.length / 2), ''],
    ['belongs to another file', () => gzipSync(randomBytes(1_000_000)), ''],
    ['arrives on a full disk', (packed: Buffer) => packed, 'ulimit -f 8; '],
  ])('installs nothing if the compressed copy %s, and continues with the next block', async (_, spoil, before) => {
    const bytes = randomBytes(1_000_000)
    const blocks = [
      { text: `${before}install_files`, files: [await compressed('a', bytes, spoil(gzipSync(bytes)))] },
      { text: 'install_files', files: [put('b', Buffer.from('later'))] },
    ]
    const result = await runBlocks(shell, blocks, runOptions({ afterFailure: 'continue' }))
    expect(result.blocks.map((block) => block.code)).toEqual([1, 0])
    expect((await readdir(folder)).toSorted()).toEqual(['a.source.gz', 'b'])
  })

  it('installs nothing if a large file is damaged, which is checked while the next one arrives', async () => {
    const { blocks, stderr } = await install([corrupt(put('a', randomBytes(2e6))), put('b', randomBytes(2e6))])
    expect(blocks[0]?.code).toBe(1)
    expect(stderr).toContain('/a: arrived with checksum')
    expect(await readdir(folder)).toEqual([])
  })

  it('replaces a file by renaming: open descriptors keep the old file, and a symbolic link is not followed', async () => {
    await mkdir(join(folder, 'elsewhere'))
    await writeFile(join(folder, 'elsewhere', 'target'), 'untouched')
    await symlink(join(folder, 'elsewhere', 'target'), join(folder, 'link'))
    await install([put('link', Buffer.from('new'))])
    expect(await readFile(join(folder, 'elsewhere', 'target'), 'utf8')).toBe('untouched')
    expect(await readFile(join(folder, 'link'), 'utf8')).toBe('new')
  })

  it.each([
    ['one file arrives damaged', (files: FilePut[]) => [files[0]!, corrupt(files[1]!)]],
    [
      'the directory of one file is missing',
      (files: FilePut[]) => [files[0]!, { ...files[1]!, path: join(folder, 'missing', 'x') }],
    ],
    [
      'the owner of a file is unknown',
      (files: FilePut[]) => [files[0]!, { ...files[1]!, owner: 'nobody-of-this-name' }],
    ],
  ])('installs nothing if %s, and continues with the next block', async (_, broken) => {
    await writeFile(join(folder, 'a'), 'old')
    const files = broken([put('a', Buffer.from('new')), put('b', randomBytes(200_000))])
    const later = [put('c', Buffer.from('later'))]
    const blocks = [
      { text: 'install_files', files },
      { text: 'install_files', files: later },
    ]
    const result = await runBlocks(shell, blocks, runOptions({ afterFailure: 'continue' }))
    expect(result.blocks.map((block) => block.code)).toEqual([1, 0])
    expect(await readFile(join(folder, 'a'), 'utf8')).toBe('old')
    expect(await readFile(join(folder, 'c'), 'utf8')).toBe('later')
    expect(await readdir(folder)).toEqual(['a', 'c'])
  })

  it.each([20_000, 1_000_000])(
    'reads the next file correctly after the disk became full during %i bytes',
    async (size) => {
      const blocks = [
        { text: 'ulimit -f 8; install_files', files: [put('a', randomBytes(size))] },
        { text: 'install_files', files: [put('b', Buffer.from('fits'))] },
      ]
      const result = await runBlocks(shell, blocks, runOptions({ afterFailure: 'continue' }))
      expect(result.blocks.map((block) => block.code)).toEqual([1, 0])
      expect(result.stderr).not.toMatch(/arrived/)
      expect(await readdir(folder)).toEqual(['b'])
    },
  )

  it('skips the files of a block that does not install them', async () => {
    const blocks = [
      { text: 'true || install_files', files: [put('a', randomBytes(300_000)), put('b', Buffer.from('b'))] },
      { text: 'install_files', files: [put('c', Buffer.from('later'))] },
    ]
    expect((await runBlocks(shell, blocks, runOptions())).blocks.map(({ code }) => code)).toEqual([0, 0])
    expect(await readdir(folder)).toEqual(['c'])
    expect(await readFile(join(folder, 'c'), 'utf8')).toBe('later')
  })

  it('has no deadline while the upload makes progress', async () => {
    stopClock()
    const slow: RootShell = {
      ...shell,
      async launch(...given) {
        const process = await shell.launch(...given)
        const stdin = new Transform({
          highWaterMark: 1,
          transform: (chunk, _encoding, done) => {
            vi.advanceTimersByTime(300)
            setImmediate(done, null, chunk)
          },
        })
        stdin.pipe(process.stdin)
        return { ...process, stdin }
      },
    }
    const files = [put('a', randomBytes(2_000_000))]
    const result = await runBlocks(slow, [{ text: 'install_files', files }], runOptions({ timeoutMs: 1800 }))
    expect(result.blocks).toEqual([{ code: 0, stdout: '' }])
    expect(result.durationMs).toBeGreaterThan(2000)
  })

  it('leaves no temporary files if the connection ends during the upload', async () => {
    const abort = new AbortController()
    const running = install([put('a', randomBytes(20_000_000))], {
      signal: abort.signal,
      onUpload: () => abort.abort(),
    })
    await expect(running).rejects.toMatchObject({ exitCode: 130 })
    await expect.poll(() => readdir(folder)).toEqual([])
  })

  it('leaves no temporary files after SIGTERM', async () => {
    const end = once(async () => {
      const [temporary] = await readdir(folder)
      process.kill(-Number(/\.(\d+)\.\w+$/.exec(temporary ?? '')?.[1]), 'SIGTERM')
    })
    const running = install([put('a', randomBytes(20_000_000))], { onUpload: end })
    await expect(running).rejects.toThrow(/did not finish/)
    await expect.poll(() => readdir(folder)).toEqual([])
  })

  it('removes the temporary files of a killed run, but not those of a running one', async () => {
    await writeFile(join(folder, '.a.etcd-deploy.99999999.abcdef'), '')
    // After a boot, another program has the ID of the killed shell.
    await writeFile(join(folder, `.a.etcd-deploy.${process.pid}.abcdef`), '')
    const running = spawn('sh', ['-c', 'read -r _'])
    onTestFinished(() => void running.kill())
    await writeFile(join(folder, `.a.etcd-deploy.${running.pid}.abcdef`), '')
    await writeFile(join(folder, '.etcd-deploy.keep'), '')
    await install([put('a', Buffer.from('new'))])
    expect((await readdir(folder)).toSorted()).toEqual([
      `.a.etcd-deploy.${running.pid}.abcdef`,
      '.etcd-deploy.keep',
      'a',
    ])
  })

  it.each([1, 200_000])('sets owner and mode before it writes the content of %i bytes', async (size) => {
    await chmod(folder, 0o700)
    // The state of the temporary file when its first bytes arrive
    const spy = ['head', 'dd'].map(
      (name) => `${name}() { stat -c %a "$ed_folder"/.files.etcd-deploy.*/secret >&2; command ${name} "$@"; }`,
    )
    const text = `ed_folder=$1; ${spy.join('; ')}; install_files`
    const files = [put('secret', Buffer.alloc(size, 'x'), { mode: readOnly(0o400) })]
    const { stderr } = await runBlocks(shell, [{ text, args: [folder], files }], runOptions())
    expect(stderr).toBe(`${readOnly(0o400).toString(8)}\n`)
  })
})

function once(act: () => Promise<void>): () => void {
  let done = false
  return () => {
    if (!done) void act()
    done = true
  }
}

it('refuses an invalid path', async () => {
  for (const path of ['relative', '/ends/in/', '/two\nlines']) {
    const files = [put('a', Buffer.alloc(0), { path })]
    await expect(runBlocks(localShell(), [{ text: 'install_files', files }], runOptions())).rejects.toThrow(
      /absolute path/,
    )
  }
})
