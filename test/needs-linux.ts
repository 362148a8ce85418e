import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const repository = join(import.meta.dirname, '..')

/** The helpers with which a test runs the scripts or programs of hosts on this machine. */
const helpers =
  /\/(local-shell|local-script|recording-sudo|local-etcd|releases\/prepare)\.ts'|\b(localHost|shellServer)\b/

/** The tests that need Linux without such a helper. */
export const others = [
  // Shell code for hosts
  'etcd/log-in',
  'features/exec/needs-reboot',
  'host/shell/command',
  'observe/use-member',
  'packaging/launcher',
  'preflight/bind-mount',
  // Further loopback addresses, such as 127.0.0.2
  'host/places',
  'session/on',
  'session/reach-also',
  // The sessions of `ps`
  'host/ssh-config/proxy-command',
].map((name) => `test/unit/${name}.test.ts`)

/** Returns the files of unit tests that other systems, such as macOS, leave out. Hosts always run Linux. */
export function needingLinux(): string[] {
  const all = globSync('test/unit/**/*.test.ts', { cwd: repository })
  return all.filter((file) => others.includes(file) || helpers.test(readFileSync(join(repository, file), 'utf8')))
}
