// Needs Linux: it runs shell code for hosts.
import { execFileSync } from 'node:child_process'

import { expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { temporaryFolder } from '../../../unit/steps/local-script.ts'

const source = (path: string): string => shellFile(import.meta.url, `../../../../src/${path}`)

async function run(script: string): Promise<string[]> {
  const cwd = await temporaryFolder(onTestFinished)
  return execFileSync('sh', ['-euc', script], { cwd, encoding: 'utf8' }).replaceAll(cwd, '').trim().split('\n')
}

test('keys are also searched beside each target of a link', async () => {
  const [functions] = source('found/find-etcd.sh').split('\nmanifests=')
  const links = 'mkdir a b c; : >c/ca.crt; ln -s "$PWD/c/ca.crt" b; ln -s ../b/ca.crt a'
  expect(await run(`set -- ''\n${functions}\n${links}; root=; with_target "$PWD/a/ca.crt"`)).toEqual([
    '/a/ca.crt',
    '/b/ca.crt',
    '/c/ca.crt',
  ])
})

const log = '0000000000000000-0000000000000000.wal'
const owners = (logs: string): string => `${source('features/adoption/conversion/data-owners.sh')}
  move_file() { mv "$@"; }; save_changes() { :; }; open_way() { :; }
  adopted=. data_dir=data log_dir=wal account=71:71
  umask 022; mkdir -p data/member data/app ${logs} wal/app; : >${logs}/${log}; chown 72:72 data/app wal/app
  list() { find data wal -printf '%p %U:%G %m\\n' | LC_ALL=C sort; }`
const isRoot = process.getuid?.() === 0

test.runIf(isRoot).each(['wal', 'wal/member'])(
  'only the data and the log in %s change their owner, and return',
  async (logs) => {
    const script = `${owners(logs)}; [ ! -d wal/member ] || chmod 700 wal/member; list >before
    for _ in 1 2; do record_owners; take_data '755 71' '775 :71'; done; list
    give_data_back; give_data_back; list | diff before - >&2`
    expect(await run(script)).toEqual([
      'data 71:0 755',
      'data/app 72:72 755',
      'data/member 71:71 700',
      'wal 0:71 775',
      'wal/app 72:72 755',
      'wal/member 71:71 700',
      `wal/member/${log} 71:71 644`,
    ])
  },
)

test.runIf(isRoot)('the record of an earlier release returns the data and all that it has moved', async () => {
  const script = `${owners('wal')}; chown 0:0 wal/app; list >before
    stat -c '%U:%G %a %n' data wal data/member >owners; : >log-moved
    mkdir wal/member; mv wal/app wal/*.wal wal/member; chown -R 71:71 wal data/member; chown 71:71 data; chmod 700 data wal
    give_data_back; list | diff before - || :`
  expect(await run(script)).toEqual([''])
})
