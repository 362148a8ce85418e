import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { observe } from '#engine/observe.ts'
import type { HostReading } from '#engine/playbook.ts'
import type { Connection } from '#host/host.ts'
import type { Cluster, Delivery } from '#inventory/model.ts'
import { commandTimeout } from '#inventory/timeouts.ts'
import { readCertificates, type Certificate } from '#pki/certificate.ts'
import { closeAll } from '#session/connect.ts'
import type { MachineContext } from '#session/machines.ts'

/**
 * A delivery installs the certificate files of one client on one machine, and then runs the user's command
 * `reloadWith`. This is what the machine has now.
 */
export interface ObservedDelivery {
  files: ReadonlyMap<string, DeliveredFile>
  /** The checksum of the files for which `reloadWith` has last succeeded. */
  reloaded: string | undefined
  /** The checksum of `reloadWith` at that time. Earlier releases of etcd-deploy did not record it. */
  reloadedWith?: string | undefined
  /** What the first delivery needs, but the machine does not have yet: the key's owner, or a part of `reloadWith`. */
  lacks?: 'owner' | 'program' | 'unit' | undefined
}

export interface DeliveredFile {
  sha256: string
  mode: number
  uid: string
  owner: string
  certificates: Certificate[]
}

export interface DeliveryReading {
  delivery: Delivery
  observed: ObservedDelivery | DeployError
}

type Connections = ReadonlyMap<string, Connection>

/** Reads the delivered files on the clients' machines. It changes nothing. */
export function readDeliveries(context: MachineContext, deliveries: readonly Delivery[]): Promise<DeliveryReading[]> {
  return withMachines(context, deliveries, (readings) => Promise.resolve(readings))
}

/** Reads the machines with one command each, and keeps their connections open during `work`. */
export async function withMachines<T>(
  context: MachineContext,
  deliveries: readonly Delivery[],
  work: (readings: DeliveryReading[], connections: Connections) => Promise<T>,
): Promise<T> {
  const { cluster } = context
  const machines = new Map(deliveries.map(({ machine }) => [machine.name, machine]))
  const opened = await context.connect([...machines.values()].filter(({ name }) => !context.connections.has(name)))
  try {
    const connections = new Map([...context.connections, ...opened])
    const probes = (name: string) =>
      deliveries
        .filter(({ machine }) => machine.name === name)
        .map((delivery) => ({
          name: delivery.client,
          script: { text: probe, args: probeArguments(cluster, delivery) },
        }))
    const timeoutMs = commandTimeout({ ...cluster, nodes: [...machines.values()] })
    const observer = { ...context, connections, probes, timeoutMs, concurrency: cluster.concurrency }
    const hosts = await observe(observer, [...machines.keys()])
    const readings = deliveries.map((delivery) => ({
      delivery,
      observed: observedIn(hosts.get(delivery.machine.name), delivery),
    }))
    return await work(readings, connections)
  } finally {
    closeAll(opened)
  }
}

/** The unit of a `reloadWith` such as `systemctl try-reload-or-restart patroni`. Other forms are not understood. */
export function reloadedUnit({ reloadWith = [] }: Delivery): string | undefined {
  const [program = '', verb = '', unit = '', ...more] = reloadWith
  const isSimple = /(^|\/)systemctl$/.test(program) && /^[a-z]/.test(verb) && /^\w[\w.@:-]*$/.test(unit)
  return isSimple && more.length === 0 ? unit : undefined
}

function probeArguments({ nodes, service }: Cluster, delivery: Delivery): string[] {
  const { directory, client, owner, machine, reloadWith = [] } = delivery
  // `up` creates the account of etcd before it delivers.
  const isOwnAccount = owner === service.user && nodes.some(({ name }) => name === machine.name)
  return [directory, client, isOwnAccount ? '' : owner, reloadWith[0] ?? '', reloadedUnit(delivery) ?? '']
}

const probe = shellFile(import.meta.url, './read-delivered.sh')

function observedIn(
  reading: HostReading | undefined,
  { client, machine, directory }: Delivery,
): DeliveryReading['observed'] {
  const host = machine.name
  if (reading?.kind === 'unreachable') {
    const { error } = reading
    return error instanceof DeployError ? error : new DeployError({ host, message: error.message })
  }
  const output = reading?.outputs[client]
  if (output?.code === 0) return parseDelivered(output.stdout)
  return new DeployError({
    host,
    message: `could not read the files in ${directory}`,
    next: 'check that this is a directory, and that the SSH user is root or may use sudo',
  })
}

/**
 * Parses the output of read-delivered.sh: for each file a line `file NAME SHA256 MODE UID OWNER`, followed by its
 * certificates, whose lines are indented by a space.
 */
function parseDelivered(stdout: string): ObservedDelivery {
  const files = [...stdout.matchAll(/^file (\S+) (\S+) (\d+) (\d+) (.*)\n((?: [^\n]*\n)*)/gm)].map(
    ([, name = '', sha256 = '', mode = '', uid = '', owner = '', text = '']) =>
      [name, { sha256, mode: parseInt(mode, 8), uid, owner, certificates: certificatesIn(text) }] as const,
  )
  return {
    files: new Map(files),
    reloaded: /^reloaded (.*)$/m.exec(stdout)?.[1],
    reloadedWith: /^reloaded-with (.*)$/m.exec(stdout)?.[1],
    lacks: (['owner', 'program', 'unit'] as const).find((each) => stdout.split('\n').includes(`lacks ${each}`)),
  }
}

/** A damaged file counts as one without certificates, and is replaced. */
function certificatesIn(indented: string): Certificate[] {
  try {
    return readCertificates(indented.replaceAll(/^ /gm, ''))
  } catch {
    return []
  }
}
