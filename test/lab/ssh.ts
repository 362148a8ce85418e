import { labHost, type HostName } from './hosts.ts'
import { stateFiles } from './state.ts'

/** Returns an OpenSSH command that uses only the lab's key and known_hosts. It reaches node7 through the bastion. */
export function sshCommand(name: HostName, user: string, command: string[]): string[] {
  const { address, sshPort } = labHost(name)
  const to = sshPort === undefined ? [`${user}@${address}`] : ['-p', String(sshPort), `${user}@127.0.0.1`]
  const jump = ['ssh', ...sshOptions, '-W', '%h:%p', '-p', String(labHost('bastion').sshPort), 'deploy@127.0.0.1'].join(
    ' ',
  )
  const through = sshPort === undefined ? ['-o', `ProxyCommand=${jump}`] : []
  return ['ssh', ...sshOptions, ...through, ...to, ...(command.length > 0 ? ['--', ...command] : [])]
}

export const sshOptions = [
  ['-F', '/dev/null'],
  ['-i', stateFiles.key],
  ['-o', 'IdentitiesOnly=yes'],
  ['-o', `UserKnownHostsFile=${stateFiles.knownHosts}`],
  ['-o', 'GlobalKnownHostsFile=/dev/null'],
  ['-o', 'StrictHostKeyChecking=yes'],
].flat()
