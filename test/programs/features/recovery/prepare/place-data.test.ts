import { globSync, mkdirSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../../unit/steps/local-script.ts'

const build = shellFile(import.meta.url, '../../../../../src/features/recovery/prepare/build-data.sh')
const place = shellFile(import.meta.url, '../../../../../src/features/recovery/prepare/place-data.sh')

const etcdutl = `[ "$3" != --help ] || exit 0
member=\${4#--data-dir=}/member
mkdir -p "$member/snap" "$member/wal" && cp "$3" "$member/snap/db" && touch "$member/wal/0.wal"`

test.skipIf(process.platform !== 'linux').for([
  { name: 'with the data', walFolder: '', wal: ['data/member/wal', 'data/member/wal/0.wal'] },
  { name: 'in its own directory', walFolder: 'wal', wal: ['wal/member', 'wal/member/0.wal'] },
])('nothing else is left from the moment at which the data is in place: a WAL $name', async (each, context) => {
  const root = await temporaryFolder(context.onTestFinished)
  const [data, wal] = [join(root, 'data'), each.walFolder && join(root, each.walFolder)]
  for (const folder of ['data', 'wal']) mkdirSync(join(root, folder))
  // A resumed run finds the data and skips this script, so a kill during the last `sync` would leave for good what is there then.
  const sync = `[ ! -d ${data}/member ] || cp -R ${data} ${root}/wal ${root}/then/`
  mkdirSync(join(root, 'then'))
  await putPrograms(root, { etcdutl, sync })
  const folder = join(data, 'member.upload/prepared')
  const built = await runHere(
    {
      text: `install_files() { echo snapshot >"$folder/db"; }\n${build}`,
      args: [folder, '', join(root, 'etcdutl'), '1', '', '1', 'a', 'a=url', 'token', 'url'],
    },
    root,
  )
  expect(built.code, built.stderr).toBe(0)
  const { code, stderr } = await runHere({ text: place, args: [data, wal, folder, String(userInfo().uid)] }, root)
  expect(code, stderr).toBe(0)
  const expected = [
    'data/member',
    'data/member/snap',
    'data/member/snap/db',
    'data/member.upload',
    ...each.wal,
  ].toSorted()
  expect(globSync('*/**/*', { cwd: join(root, 'then') }).toSorted()).toEqual(expected)
})
