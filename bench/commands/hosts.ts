import { otherAddress } from '../../test/lab/addresses.ts'
import { hostOutput, labReset, stateFiles, type NodeName } from '../../test/lab/lab.ts'

/** Creates these hosts again, each with a second address, and without what the lab has made special about node6 and node7. */
export async function plainHosts(names: readonly NodeName[]): Promise<void> {
  await labReset([...names])
  const script = (name: NodeName): string => `set -e
    ip addr add ${otherAddress(name)}/24 dev eth0
    iptables -w -F INPUT
    rm -f /etc/ssh/sshd_config.d/no-forwarding.conf
    systemctl restart ssh`
  await Promise.all(names.map((name) => hostOutput(name, script(name))))
}

export const labLogin = { user: 'root', key: stateFiles.key, agent: false, config: false } as const

/** For the commands that have no inventory yet. */
export const labLoginOptions = ['--ssh-user', 'root', '--ssh-key', stateFiles.key, '--ssh-sudo', 'no']

/** Runs work that can take minutes on the first host, and discards its output. */
export async function onFirstHost(script: string): Promise<void> {
  await hostOutput('node1', `{ ${script}\n} >/dev/null`)
}
