import { afterEach, beforeEach, expect, test, vi } from 'vitest'

import { main } from '#cli/main.ts'

let stderr: string
let stdout: string
beforeEach(() => {
  stderr = ''
  stdout = ''
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    stderr += String(text)
    return true
  })
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => {
    stdout += String(text)
    return true
  })
  // Each call of main adds listeners to these streams.
  for (const stream of [process.stdout, process.stderr]) vi.spyOn(stream, 'on').mockReturnThis()
})
afterEach(() => vi.restoreAllMocks())

const stderrLines = async (line: string): Promise<string[]> => {
  expect(await main(line.split(' '))).toBe(2)
  return stderr.trimEnd().split('\n')
}

test.each([
  ['save --help', 'save', 'etcd-deploy snapshot save', 'etcd-deploy'],
  ['save backup.db', 'save', 'etcd-deploy snapshot save', 'etcd-deploy'],
  ['enable', 'enable', 'etcd-deploy tls enable, or etcd-deploy auth enable', 'etcd-deploy'],
  ['issue', 'issue', 'etcd-deploy certs issue', 'etcd-deploy'],
  ['certs rotate-certs', 'rotate-certs', 'etcd-deploy rotate-certs', 'etcd-deploy certs'],
  ['snapshot sav --help', 'sav', 'etcd-deploy snapshot save', 'etcd-deploy snapshot'],
  ['statsu', 'statsu', 'etcd-deploy status', 'etcd-deploy'],
  ['cert list --help', 'cert', 'etcd-deploy certs', 'etcd-deploy'],
  ['defrag', 'defrag', 'etcd-deploy space', 'etcd-deploy'],
  ['downgrade 3.5.37', 'downgrade', 'etcd-deploy upgrade', 'etcd-deploy'],
  ['backup run', 'run', 'etcd-deploy backup now', 'etcd-deploy backup'],
  ['backup start', 'start', 'etcd-deploy backup now', 'etcd-deploy backup'],
  ['keys history', 'history', 'etcd-deploy keys log', 'etcd-deploy keys'],
  ['certs renew', 'renew', 'etcd-deploy rotate-certs', 'etcd-deploy certs'],
  ['revok', 'revok', 'etcd-deploy certs revoke', 'etcd-deploy'],
])('suggests a command for "%s"', async (line, word, suggested, group) => {
  expect(await stderrLines(line)).toEqual([
    `error: unknown command '${word}'`,
    `did you mean: ${suggested}`,
    `(${group} --help lists the commands)`,
  ])
})

test.each([
  ['apply', 'up'],
  ['deploy', 'up'],
  ['destroy', 'down'],
  ['health', 'status'],
  ['ping', 'status'],
  ['validate', 'inventory'],
  ['ssh', 'exec'],
  ['scale', 'member add, or etcd-deploy member remove'],
])('%s of other tools leads to %s', async (word, meant) => {
  expect(await stderrLines(word)).toContain(`did you mean: etcd-deploy ${meant}`)
})

test.each(['frobnicate', 'put', 'del', 'lock', 'watch'])('suggests nothing for %s', async (word) => {
  expect(await stderrLines(word)).toEqual([
    `error: unknown command '${word}'`,
    '(etcd-deploy --help lists the commands)',
  ])
})

test.each([
  ['snapshot save', '(etcd-deploy snapshot save --help shows its options)'],
  ['tls enable --mode x', '(etcd-deploy tls enable --help shows its options)'],
  ['certs issue', '(etcd-deploy certs issue --help shows its options)'],
  ['up --nope', '(etcd-deploy up --help shows its options)'],
])('%s: the error shows the full --help command', async (line, pointer) => {
  expect((await stderrLines(line)).at(-1)).toBe(pointer)
})

test.each(['snapshot save --help', 'certs list --help', 'up --help', '--help', 'help up'])(
  '%s prints help',
  async (line) => {
    expect(await main(line.split(' '))).toBe(0)
    expect(stderr).toBe('')
  },
)

test.each([
  ['upp --json', "unknown command 'upp'"],
  ['up --jsno --json', "unknown option '--jsno'"],
])('%s prints the error also as JSON', async (line, message) => {
  await stderrLines(line)
  expect(JSON.parse(stdout)).toMatchObject({ v: 1, type: 'error', error: { message, exitCode: 2 } })
})

test('prints no JSON without --json', async () => {
  await stderrLines('upp')
  expect(stdout).toBe('')
})
