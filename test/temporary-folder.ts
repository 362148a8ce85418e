import { mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** Puts all temporary files of the tests into one directory, which is deleted at the end. */
export default function setup(): () => void {
  // Node keeps the compiled code of the program there. Without it, the first commands of each run would compile it again.
  process.env['NODE_COMPILE_CACHE'] ??= join(tmpdir(), 'node-compile-cache')
  // On macOS, the usual directory is behind a link, and its name leaves no room for those of sockets.
  const parent = realpathSync(process.platform === 'darwin' ? '/tmp' : tmpdir())
  const folder = mkdtempSync(join(parent, 'etcd-deploy-tests-'))
  process.env['TMPDIR'] = folder
  return () => rmSync(folder, { recursive: true, force: true })
}
