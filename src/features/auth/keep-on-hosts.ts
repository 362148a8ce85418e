import { combineErrors } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { shellFile } from '#base/shell-file.ts'
import { loginLayoutOf } from '#deployed/login/layout.ts'
import { bytesContent } from '#desired/file.ts'
import { passwordOnHost, passwordFile } from '#login/passwords.ts'
import type { Session } from '#session/session.ts'
import { applyWave } from '#session/stages/apply.ts'
import { hostChange } from '#steps/host-change.ts'

/**
 * Installs root's next password on the hosts, before a reset or a restore sets it in etcd. The caller holds the locks.
 */
export async function installRootPassword(session: Session, password: Secret): Promise<void> {
  const { cluster, connections } = session
  const at = loginLayoutOf(cluster)
  const bytes = Buffer.from((await passwordFile(password, cluster.name)).reveal())
  const hosts = [...connections].flatMap(([name, { kind }]) => (kind === 'connected' ? [name] : []))
  const installed = await Promise.all(hosts.map((name) => passwordOnHost(session, name)))
  const file = { path: at.password, mode: 0o600, owner: 'root', group: 'root', content: bytesContent(bytes) }
  const script = { text: install, args: [at.dir, at.password, at.previous], files: [file] }
  const change = { what: 'install the password of root', why: 'etcd gets it next', script, timeoutMs: 30_000 }
  const wave = hosts
    .filter((_, index) => !bytes.equals(installed[index]?.reveal() ?? Buffer.of()))
    .map((name) => hostChange(name, { ...change, after: () => ({}) }))
  const failures = wave.length === 0 ? [] : await applyWave(session, wave, 1)
  if (failures.length > 0) throw combineErrors(failures, 'the password of root could not be installed')
}

const install = shellFile(import.meta.url, '../../steps/login/install-login.sh')
