import { expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { readFirewall } from '#observe/network/firewall.ts'
import { parseHeader } from '#snapshots/save-script.ts'
import { putPrograms, runHere, temporaryFolder } from '../../unit/steps/local-script.ts'

test('a snapshot at which etcdutl panics has the first line of the panic in its header', async () => {
  const folder = await temporaryFolder(onTestFinished)
  await putPrograms(folder, {
    systemctl: 'echo MainPID=0',
    etcdctl: 'echo data >"$3"',
    etcdutl: "printf 'panic: bad page\\n\\ngoroutine 1\\n' >&2; exit 2",
  })
  const text = shellFile(import.meta.url, '../../../src/snapshots/save.sh')
  const member = ['etcd', `${folder}/etcdctl`, `${folder}/ca`, '', '', 'http://127.0.0.1:1']
  const { stdout } = await runHere(
    { text, args: [...member, `${folder}/etcdutl`, folder, 'token', '1', '5', '0', ''] },
    folder,
  )
  expect(parseHeader(stdout.split('\n')[0]!)).toMatchObject({ notRead: 'failed with exit code 2: panic: bad page' })
})

test('a firewall whose rules cannot be read does not count as absent', async () => {
  const folder = await temporaryFolder(onTestFinished)
  await putPrograms(folder, { systemctl: 'echo inactive; exit 3', nft: 'exit 1' })
  const text = `${shellFile(import.meta.url, '../../../src/observe/network/read-firewall.sh')}\nsee_firewall`
  expect(readFirewall((await runHere({ text }, folder)).stdout.split('\n'))).toBeUndefined()
})
