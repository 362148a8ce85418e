import { readFile } from 'node:fs/promises'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

const text = shellFile(import.meta.url, '../../../../src/features/members/stop-and-leave.sh')
const removal = [
  'http://a move-leader b2',
  'stop etcd.service --job-mode=ignore-requirements',
  'http://c member remove a1',
]

test.for<[string, string, string[]]>([
  ['hands over, stops, and is removed through another', 'nothing', removal],
  ['starts again if the removal fails', '*member*', [...removal, 'start --no-block -- etcd.service']],
  ['keeps running if a voter of the quorum does not answer', 'http://c*', []],
])('a leaving leader %s', async ([, failing, expected]) => {
  const folder = await temporaryFolder(onTestFinished)
  await putPrograms(folder, {
    systemctl: `echo "$*" >>'${folder}/calls'`,
    etcdctl: `call="$ETCDCTL_ENDPOINTS $*"; echo "$call" >>'${folder}/calls'; case $call in ${failing}) exit 1 ;; esac`,
    sleep: ':',
  })
  const args = ['a1', 'b2', 'http://b http://c', 'etcd', join(folder, 'etcdctl'), '', '', '', 'http://a']
  expect(await runHere({ text, args }, folder)).toMatchObject({ code: 0 })
  const calls = (await readFile(join(folder, 'calls'), 'utf8')).match(/^.*\b(move-leader|stop|start|remove) .*$/gm)
  expect([...new Set(calls)]).toEqual(expected)
})
