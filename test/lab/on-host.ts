import { labHost, type HostName } from './hosts.ts'
import { LabError, type Ran } from './process.ts'
import { RootShell } from './root-shell.ts'

/** Shells that wait for a command. `docker exec` costs 75 ms of processor time, and the tests send thousands of commands. */
const idle = new Map<HostName, RootShell[]>()

/** Runs a shell command on a host as root, without SSH, so that tests can inspect or damage the host. */
export async function onHost(name: HostName, command: string, input?: string): Promise<Ran> {
  const shells = idle.getOrInsert(name, [])
  let shell = shells.pop()
  while (shell?.hasEnded) shell = shells.pop()
  shell ??= new RootShell(labHost(name).container)
  const ran = await shell.run(command, input)
  if (idle.get(name) === shells) shells.push(shell)
  else shell.end()
  return ran
}

/** Like `onHost`, but throws if the command fails. Returns stdout. */
export async function hostOutput(name: HostName, command: string, input?: string): Promise<string> {
  const { code, stdout, stderr } = await onHost(name, command, input)
  if (code !== 0) throw new LabError(`${name}: ${command}\nended with ${code}: ${stderr.trim()}`)
  return stdout
}

/** Call this before a host is frozen, killed or deleted: its shells would not answer. */
export function endShells(name: HostName): void {
  for (const shell of idle.get(name) ?? []) shell.end()
  idle.delete(name)
}
