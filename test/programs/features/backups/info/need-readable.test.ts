import { expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { runHere, temporaryFolder } from '../../../../unit/steps/local-script.ts'

const script = shellFile(import.meta.url, '../../../../../src/features/backups/info/need-readable.sh')

test.each([
  ['exists', 'mkdir -p backups/etcd/ab/journal', 'listed'],
  ['is missing', 'mkdir backups', 'none'],
  ['is missing with its parent', ':', 'none'],
  ['is a broken link', 'mkdir backups; ln -s nowhere backups/etcd', 'unknown'],
  ['is below a broken link', 'ln -s backups backups', 'unknown'],
  ['is on a file system that is not mounted', 'mkdir backups; echo "server:/ $1/backups nfs" >fstab', 'unknown'],
  ['has backups below such a mount point', 'mkdir -p backups/etcd/ab; echo "server:/ $1/backups nfs" >fstab', 'listed'],
])('a directory of backups that %s', async (_, arrange, expected) => {
  const text = `cd "$1"; ${arrange}\ndirectory=$1/backups/etcd\n${script.replace('/etc/fstab 2>', 'fstab 2>')}\necho listed`
  const { code, stdout } = await runHere({ text, args: [await temporaryFolder(onTestFinished)] })
  expect(code === 0 ? stdout.trim() || 'none' : 'unknown').toBe(expected)
})
