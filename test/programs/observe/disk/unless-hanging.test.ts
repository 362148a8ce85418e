import { join } from 'node:path'

import { expect, test, type TestContext } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { hangCode } from '#observe/disk/unless-hanging.ts'
import { runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

const library = shellFile(import.meta.url, '../../../../src/observe/disk/unless-hanging.sh')

/** Runs the commands with a limit of 2 s. Their `$1` is a FIFO that nobody writes to. */
async function guarded({ onTestFinished }: TestContext, commands: string) {
  const fifo = join(await temporaryFolder(onTestFinished), 'fifo')
  const text = `${library}\nmkfifo "$1"\nwork() { ${commands}; }\nunless_hanging 2 /backups '' work "$1"`
  return runHere({ text, args: [fifo] })
}

test('output, errors and the exit code pass, and the first failure ends the command', async (context) => {
  const result = await guarded(context, 'echo out; echo error >&2; (exit 65); echo more')
  expect(result).toEqual({ code: 65, stdout: 'out\n', stderr: 'error\n' })
})

test.concurrent.for([
  ['a program that waits for a file', 'cat "$1"', /^the directory \/backups hangs/],
  ['the shell itself', 'read -r _ <"$1"', /^the directory \/backups hangs/],
  ['a frozen process', "sh -c 'kill -STOP $$'", /\(sh\) is frozen/],
  [
    'a copy, without its arguments',
    'ETCD_DEPLOY_COPYING=a.db sleep 77',
    /^copyWith hangs in sleep while it copies a.db; \D*2 s\n$/,
  ],
] as const)('a hang is named: %s', async ([, commands, cause], context) => {
  expect(await guarded(context, commands)).toMatchObject({ code: hangCode, stderr: expect.stringMatching(cause) })
})

test.concurrent('a process that outlives the hang does not hold up the script', async (context) => {
  const begunMs = performance.now()
  expect(await guarded(context, '(sleep 15 &); cat "$1"')).toMatchObject({ code: hangCode })
  expect(performance.now() - begunMs).toBeLessThan(14_000)
})

test.concurrent('one slow process is not cut', async (context) => {
  const slow = `let left = 12; setInterval(() => (left-- ? fs.writeFileSync("/dev/null", Buffer.alloc(2048)) : process.exit()), 500)`
  expect(await guarded(context, `'${process.execPath}' -e '${slow}'`)).toMatchObject({ code: 0 })
})
