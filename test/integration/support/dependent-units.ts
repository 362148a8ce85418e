import { hostOutput, type NodeName } from '../../lab/lab.ts'

/** Units as administrators write them for clients of etcd: the lines of [Unit], by name. */
export const dependentUnits = {
  'app-requires': 'Requires=etcd.service\nAfter=etcd.service',
  'app-indirect': 'Requires=app-requires.service\nAfter=app-requires.service',
  'app-part': 'PartOf=etcd.service',
  'app-requisite': 'Requisite=etcd.service\nAfter=etcd.service',
  'app-bound': 'BindsTo=etcd.service\nAfter=etcd.service',
  'app-after@a\\x2db': 'Requires=app-bound.service\nAfter=app-bound.service',
} as const

export type DependentUnit = keyof typeof dependentUnits

/** A shell script that installs, enables and starts these units. */
export function installScript(names: readonly DependentUnit[]): string {
  const files = names.map(
    (name) =>
      `printf '%s\\n' '[Unit]' '${dependentUnits[name]}' '[Service]' 'ExecStart=/bin/sleep infinity' Restart=always ` +
      `'[Install]' WantedBy=multi-user.target >/etc/systemd/system/${name.replace(/@.*/, '@')}.service`,
  )
  return [...files, `systemctl enable -q --now ${quoted(names)}`].join('\n')
}

/** A client that wants etcd, and restarts twice a second. */
export const startCrashingClient =
  'systemd-run -q --unit app-wants -p Wants=etcd.service -p Restart=always -p RestartSec=0.5 -p StartLimitIntervalSec=0 true'

/** Returns the main process of each unit, which is 0 if it does not run. */
export async function processesOf(host: NodeName, names: readonly string[]): Promise<Record<string, number>> {
  const output = await hostOutput(
    host,
    `for unit in ${quoted(names)}; do systemctl show "$unit" -p MainPID --value; done`,
  )
  return Object.fromEntries(output.match(/\d+/g)?.map((pid, index) => [names[index] ?? '', Number(pid)]) ?? [])
}

function quoted(names: readonly string[]): string {
  return names.map((name) => `'${name}.service'`).join(' ')
}
