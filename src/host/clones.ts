import type { Connection, Host } from './host.ts'
import type { Warning } from './shell/shell.ts'

/** Warns about hosts that show the same SSH host key: they were cloned, and one of them can pose as the others. */
export async function cloneWarnings(
  connections: ReadonlyMap<string, Connection>,
  signal: AbortSignal,
): Promise<Warning[]> {
  const hosts = [...connections.values()].flatMap((connection) =>
    connection.kind === 'connected' ? [connection.host] : [],
  )
  const pairs = hosts.flatMap((host, index) => {
    const original = hosts.slice(0, index).find((other) => haveSameKey(host, other))
    return original === undefined ? [] : [{ host, original }]
  })
  const identities = new Map<Host, ReturnType<typeof readMachineIdentity>>()
  for (const host of new Set(pairs.flatMap((pair) => [pair.host, pair.original])))
    identities.set(host, readMachineIdentity(host, signal))
  const warnings = await Promise.all(
    pairs.map(async ({ host, original }) => {
      const [identity, originalIdentity] = await Promise.all([identities.get(host), identities.get(original)])
      if (identity === undefined || originalIdentity === undefined) return []
      // A line of known_hosts with a pattern may match hosts that show other keys
      const haveSameFile = identity.keys.some((key) => originalIdentity.keys.includes(key))
      // Other checks report two addresses that lead to one machine
      return !haveSameFile || identity.machine === originalIdentity.machine
        ? []
        : [cloneWarning(host.name, original.name, identity.id === originalIdentity.id)]
    }),
  )
  return warnings.flat()
}

function haveSameKey({ hostKeys = [] }: Host, other: Host): boolean {
  return hostKeys.some((key) => other.hostKeys?.includes(key) === true)
}

function cloneWarning(host: string, original: string, hasSameId: boolean): Warning {
  return {
    code: 'host-cloned',
    message: `${host} is a clone of ${original}: both have the same SSH host key, so one host can pose as the other`,
    next: [
      `as root on ${host}: rm /etc/ssh/ssh_host_*_key*; ssh-keygen -A; systemctl reload sshd`,
      ...(hasSameId
        ? [
            'both also have the same machine ID, so DHCP may give them the same address; as root there: rm -f /etc/machine-id /var/lib/dbus/machine-id; systemd-machine-id-setup',
          ]
        : []),
    ],
  }
}

/**
 * `id` is the machine ID, which clones share. `machine`, the boot ID and the network namespace, differs between
 * machines, and even between containers. `keys` are the host keys in /etc/ssh.
 */
async function readMachineIdentity(
  host: Host,
  signal: AbortSignal,
): Promise<{ id: string; machine: string; keys: readonly string[] }> {
  let output = ''
  const text =
    'cat /etc/machine-id; cat /proc/sys/kernel/random/boot_id; readlink /proc/self/ns/net; cat /etc/ssh/ssh_host_*_key.pub'
  try {
    await host.stream(['sh', '-c', text], {
      what: 'compare hosts with the same SSH host key',
      signal,
      timeoutMs: 10_000,
      onOutput: (stream, bytes) => void (output += stream === 'stdout' ? Buffer.from(bytes).toString() : ''),
    })
  } catch {
    signal.throwIfAborted()
  }
  const [id = '', boot, network, ...keys] = output.trim().split('\n')
  return { id, machine: `${boot} ${network}`, keys: keys.map((line) => line.split(' ')[1] ?? '') }
}
