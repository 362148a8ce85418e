import { manual } from '#base/manual.ts'
import { starterText } from '#etcd/found-member.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import type { NodeName } from '#inventory/model.ts'
import type { ClusterSurvey } from '../survey/survey.ts'
import type { Obstacle } from './obstacles.ts'
import { tlsObstacles } from './tls-obstacles.ts'

type Fix = Omit<Obstacle, 'member'>

/**
 * In a conversion, etcd-deploy stops each etcd that another tool has set up, and starts it as its own unit. Lists the
 * obstacles to that on the hosts: in the certificates, and in the `starter`, which is what runs etcd now, such as a
 * unit, a static Pod's manifest or a container.
 */
export function hostObstacles({ members }: ClusterSurvey): Obstacle[] {
  return members.flatMap(({ entry, etcd }) =>
    (etcd === undefined
      ? []
      : [
          ...starterObstacles(etcd),
          ...stopCommandObstacles(etcd),
          ...dynamicUserObstacles(etcd),
          ...hiddenProcessObstacles(etcd),
          ...tlsObstacles(etcd, members.length === 1),
        ]
    ).map((fix) => ({ member: entry.name || entry.id, ...fix })),
  )
}

/** Describes what a conversion does to the units of the hosts. */
export function hostNotes(etcds: ReadonlyMap<NodeName, UnmanagedEtcd>): string[] {
  const notes = [...etcds].flatMap(([name, etcd]) => notesOn(etcd).map((note) => ({ name, note })))
  return [...Map.groupBy(notes, ({ note }) => note)].map(
    ([note, all]) => `${all.map(({ name }) => name).join(', ')}: ${note}`,
  )
}

function notesOn({ starter, surroundings }: UnmanagedEtcd): string[] {
  if (surroundings === undefined) return []
  const { related: tiedUnits, hooks: startHooks, closed: inaccessibleParents = [] } = surroundings
  const permissionNotes = inaccessibleParents.map(
    (path) =>
      `if the member gets another account, the conversion runs chmod o+x ${path}${path === '/var/lib/etcd' ? ', and that account replaces etcd as its owner' : ''}`,
  )
  if (starter.kind !== 'unit') return starter.kind === 'manifest' ? permissionNotes : []
  return [
    tiedUnits.length === 0
      ? `the conversion stops and masks ${starter.name}`
      : `after the conversion, ${starter.name} stays active but runs nothing, for the units that are tied to it: ${tiedUnits.join(', ')}`,
    ...(startHooks.length === 0
      ? []
      : [
          `the new unit will not run ${startHooks.join(', ')}; if the host needs them, move them to a unit of their own`,
        ]),
    ...(starter.isEnabled ? [] : [`${starter.name} is not enabled, but the new unit will start at each boot`]),
    ...permissionNotes,
  ]
}

function starterObstacles(etcd: UnmanagedEtcd): Fix[] {
  const { starter, containers = [] } = etcd
  switch (starter.kind) {
    case 'unit':
      return starter.file === '' || starter.file.startsWith('/run/systemd/transient/')
        ? [
            needsDedicatedUnit(
              etcd,
              `its unit ${starter.name} has no permanent file, so a rollback could not start it again`,
            ),
          ]
        : []
    case 'shared': {
      const others =
        starter.others.length === 0 ? 'is not only for etcd' : `also runs ${starter.others.slice(0, 5).join(', ')}`
      return [
        needsDedicatedUnit(etcd, `it runs ${starterText(starter)}, which ${others}, so that unit must not be stopped`),
      ]
    }
    case 'unknown':
      return [
        needsDedicatedUnit(
          etcd,
          "it runs without a unit of the host's systemd, so a rollback could not start it again",
        ),
      ]
    case 'manifest':
      return containers.length < 2
        ? []
        : [
            {
              message: `its static Pod has the containers ${containers.join(', ')}, and all would stop`,
              next: `move all but that of etcd from ${starter.file} to a manifest of their own, one member after the other`,
            },
          ]
    case 'pod':
    case 'container':
      return [
        {
          message: `it runs ${starterText(starter)}, which etcd-deploy cannot end and give back`,
          next: `move its data to a new cluster instead: ${manual('docs/adopt.md#by-snapshot')}`,
        },
      ]
  }
}

function needsDedicatedUnit({ account, cwd, pid }: UnmanagedEtcd, message: string): Fix {
  const steps = [
    `write /etc/systemd/system/etcd-own.service with User=${account.split(':')[0]}, WorkingDirectory=${cwd}, and the command line and ETCD_ variables of process ${pid}`,
    'stop etcd, and remove it from what starts it now',
    'systemctl enable --now etcd-own',
  ]
  return {
    message,
    next: `give etcd a unit of its own, one member after the other: ${steps.join('; ')}. See ${manual('docs/adopt.md#give-etcd-a-unit-of-its-own')}`,
  }
}

/** Reports commands that run when the unit stops, as they may remove the member from its cluster or delete its data. */
function stopCommandObstacles({ starter, surroundings }: UnmanagedEtcd): Fix[] {
  const stops = surroundings?.stops ?? []
  if (starter.kind !== 'unit' || stops.length === 0) return []
  return [
    {
      message: `a stop of ${starter.name} runs ${stops.join(', ')}, which may do more than end etcd`,
      next: `remove these lines, which needs no restart: systemctl edit --full ${starter.name}`,
    },
  ]
}

/** With DynamicUser=yes, systemd keeps the data in /var/lib/private, behind a link that it needs for each start. */
function dynamicUserObstacles({ starter, surroundings }: UnmanagedEtcd): Fix[] {
  if (starter.kind !== 'unit' || surroundings?.hasDynamicUser !== true) return []
  return [
    {
      message: `${starter.name} has DynamicUser=yes, so only that unit can reach its data`,
      next: `on one member at a time: stop it, run useradd --system etcd, set DynamicUser=no and User=etcd with systemctl edit --full ${starter.name}, and start it; then delete the inventory and run adopt again`,
    },
  ]
}

function hiddenProcessObstacles({ isHidden, pid }: UnmanagedEtcd): Fix[] {
  if (isHidden !== true) return []
  return [
    {
      message: `root may not read /proc/${pid}/environ, so its settings are known only from its arguments and its unit, and etcd-deploy could not check the converted member`,
      next: 'give the host, or its sshd, the capability CAP_SYS_PTRACE; for Docker: --cap-add SYS_PTRACE',
    },
  ]
}
