import { DeployError, refusedError } from '#base/errors.ts'
import { plainWord } from '#base/plain-word.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { unitName } from '#etcd/found-member.ts'
import type { NodeName } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'

/** `adopt --revert` stops and deletes our unit, so any unit that requires it would stop and could not start again. */
export async function requiringUnits(session: Session, names: Iterable<NodeName>): Promise<DeployError[]> {
  const errors = await Promise.all([...names].map((name) => requiringUnitsOn(session, name)))
  return errors.flat()
}

async function requiringUnitsOn({ cluster, connections, signal }: Session, host: NodeName): Promise<DeployError[]> {
  const unit = `${cluster.service.name}.service`
  const options = { what: `list the units that require ${unit}`, signal, timeoutMs: 30_000 }
  const script = { text: listUnits, args: [unit] }
  const { code, stdout, stderr } = await runScript(hostOf(connections, host), script, options)
  if (code !== 0)
    throw new DeployError({ host, message: 'systemd did not answer', tried: options.what, answered: stderr })
  const others = new Set(stdout.replaceAll(/^\w+=/gm, '').match(/\S+/g))
  return [...others]
    .map((other) => (unitName.test(other) ? other : plainWord(other)))
    .map((other) =>
      refusedError({
        host,
        message: `${other} depends on ${unit}, which the return stops and deletes`,
        next: `on ${host}, name the previous unit instead of ${unit} in Requires, Requisite, BindsTo and PartOf: systemctl edit --full ${other}`,
      }),
    )
}

const listUnits = 'systemctl show "$1" -p RequiredBy -p RequisiteOf -p BoundBy -p ConsistsOf'
