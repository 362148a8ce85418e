import { shellFile } from '#base/shell-file.ts'
import { suggest, words, type Suggestion } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import { runScript, type ScriptResult } from '#engine/run-script.ts'
import type { NodeName } from '#inventory/model.ts'
import { volatileJournal } from '#observe/volatile-journal.ts'
import type { Session } from '#session/session.ts'

/** Warns of defaults of distributions that harm a cluster: uncoordinated reboots, and logs that a crash deletes. */
export async function checkHostSettings({ cluster, connections, signal }: Session): Promise<Problem[]> {
  const options = { what: 'read the settings of updates and logs', signal, timeoutMs: 60_000 }
  const problems = cluster.nodes.map(async ({ name }) => {
    // The argument is the root directory under which the script reads, and is empty for /.
    const result = await runScript(hostOf(connections, name), { text, args: [''] }, options)
    return hostSettingProblems(name, result, cluster.nodes.length)
  })
  return (await Promise.all(problems)).flat()
}

export function hostSettingProblems(host: NodeName, { code, stdout, stderr }: ScriptResult, nodes: number): Problem[] {
  if (code !== 0)
    return [warningOn(host, { message: 'its settings of updates and logs could not be read', answered: stderr })]
  const lines = stdout.split('\n')
  // With a single member, coordinating the reboots would not help.
  const rebooting = updaters(host).filter(({ program }) => nodes > 1 && lines.includes(`reboots ${program}`))
  return [
    ...rebooting.map(({ program, turnOff, rolling }) =>
      warningOn(host, {
        code: 'reboots-without-lock',
        message: `${program} reboots this host after updates without a lock, so several members can be down at once`,
        next: [turnOff, `after updates, reboot one host at a time: ${suggest`exec --rolling ${rolling}`}`],
      }),
    ),
    ...(lines.includes('volatile-journal') ? [warningOn(host, volatileJournal(host))] : []),
  ]
}

interface Updater {
  program: string
  turnOff: string
  /** The arguments of `exec --rolling`. */
  rolling: Suggestion
}

function updaters(host: NodeName): Updater[] {
  const mask = (unit: string): string =>
    `turn it off: ${suggest`exec --sudo --on ${host} -- systemctl mask --now ${unit}`}`
  const ifNeeded = words`--reboot=if-needed`
  return [
    { program: 'locksmithd', turnOff: mask('locksmithd'), rolling: ifNeeded },
    // Zincati also installs the updates.
    { program: 'zincati', turnOff: mask('zincati'), rolling: words`--reboot --sudo -- rpm-ostree upgrade` },
    {
      program: 'unattended-upgrades',
      turnOff: 'set Unattended-Upgrade::Automatic-Reboot "false" in /etc/apt/apt.conf.d',
      rolling: ifNeeded,
    },
    { program: 'dnf-automatic', turnOff: 'set reboot = never in /etc/dnf/automatic.conf', rolling: ifNeeded },
    {
      program: 'transactional-update',
      turnOff: 'set REBOOT_METHOD=none in /etc/transactional-update.conf',
      rolling: words`--reboot`,
    },
  ]
}

const text = shellFile(import.meta.url, './host-settings.sh')
