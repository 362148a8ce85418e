import { DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { recordingAccess } from '#features/history/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { withHostOutput, type HostOutputOptions } from '#session/host-output-session.ts'
import { cleanLine } from '#ui/text.ts'
import { runOnHosts } from './run-on-hosts.ts'

export interface ExecOptions extends HostOutputOptions {
  sudo?: true
}

/** Runs a command on all hosts, as the SSH user or, with `--sudo`, as root. */
export function exec(words: readonly string[], options: ExecOptions): Promise<number> {
  // Without `--sudo`, the connections are not root, so the history needs the inventory's settings of sudo.
  let sudoOf: Cluster | undefined
  const adapt = (cluster: Cluster): Cluster =>
    options.sudo === true ? requireSudo(cluster) : withoutSudo((sudoOf = cluster))
  return withHostOutput({ command: 'exec', adapt }, options, async (hosts) => {
    const what = `run ${cleanLine(words.join(' '), 80)}`
    const code = await recordingAccess(hosts, { command: 'exec', sudoOf }, () =>
      runOnHosts(hosts, words, { what, json: options.json === true }),
    )
    if (options.json !== true) for (const hint of shellHint(words, code)) process.stderr.write(`${hint}\n`)
    return code
  })
}

/** Returns a hint if the user has quoted a whole command line, as for ssh, and the program was therefore not found. */
export function shellHint([word = '', ...more]: readonly string[], code: number): string[] {
  return code === notFound && more.length === 0 && /\s/.test(word)
    ? [`exec starts a program without a shell; to run a shell command, use: ${suggest`exec -- sh -c COMMAND`}`]
    : []
}

/** The exit code of a shell for an unknown program. */
const notFound = 127

export function withoutSudo(cluster: Cluster): Cluster {
  return { ...cluster, nodes: cluster.nodes.map((node) => ({ ...node, ssh: { ...node.ssh, sudo: false } })) }
}

function requireSudo(cluster: Cluster): Cluster {
  const refused = cluster.nodes.find(({ ssh }) => ssh.sudo === false && ssh.user !== 'root')
  if (refused === undefined) return cluster
  throw new DeployError({
    host: refused.name,
    message: `--sudo: the inventory does not enable sudo for the user ${refused.ssh.user} on this host`,
    next: 'set ssh.sudo to true or { password: … } in the inventory',
    exitCode: exitCode.usage,
  })
}
