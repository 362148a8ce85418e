import { isDeepStrictEqual } from 'node:util'

import { socketAddressText } from '#base/place-text.ts'
import type { Inventory, MachineOptions } from '../define.ts'
import { parseJump } from '../jump-text.ts'
import type { InventoryProblem } from '../mistakes/describe.ts'
import type { Partly } from '../partly.ts'
import { canonicalPath, isWithin } from '../paths/host-path.ts'
import { defaultPaths, pathOptions } from '../paths/path-presets.ts'

/** The name of an entry of `deliver.to` in messages. All entries with one name share a connection. */
export function machineName({ user, host = '', port }: Partly<MachineOptions>): string {
  const hostText = port === undefined ? host : socketAddressText({ address: host, port })
  return user === undefined ? hostText : `${user}@${hostText}`
}

/** Lists the entries of `deliver.to` of all clients, each as a record. */
export function machineEntries({ tls }: Partly<Inventory>) {
  return Object.entries(tls?.clients ?? {}).flatMap(([client, options]) =>
    (options?.deliver?.to ?? []).map((entry, index) => {
      const login: Partly<MachineOptions> = typeof entry === 'string' ? parseJump(entry) : entry
      return { client, login, name: machineName(login), path: ['tls', 'clients', client, 'deliver', 'to', index] }
    }),
  )
}

/** Checks `tls.clients.NAME.deliver`, with which etcd-deploy installs a client's certificate on other machines. */
export function deliveryProblems(inventory: Partly<Inventory>): InventoryProblem[] {
  // The certificate of a client is installed as NAME.crt, beside ca.crt.
  const clash = { path: ['tls', 'clients', 'ca'], reason: 'its certificate would replace ca.crt: use another name' }
  return [
    ...(inventory.tls?.clients?.['ca']?.deliver === undefined ? [] : [clash]),
    ...machineProblems(inventory),
    ...directoryProblems(inventory),
  ]
}

function machineProblems(inventory: Partly<Inventory>): InventoryProblem[] {
  const entries = machineEntries(inventory).filter(({ login }) => login.host !== undefined)
  return entries.flatMap(({ client, login, name, path }, index): InventoryProblem[] => {
    const earlier = entries.slice(0, index).filter((other) => other.name === name)
    if (Object.hasOwn(inventory.nodes ?? {}, name) && Object.keys(login).length > 1)
      return [{ path, reason: `${name} is a node, which has its own SSH settings: write only '${name}'` }]
    if (earlier.some((other) => other.client === client)) return [{ path, reason: `${name} is listed twice` }]
    const other = earlier.find((each) => !isDeepStrictEqual(each.login, login))
    if (other === undefined) return []
    return [{ path, reason: `${name} has other SSH settings in tls.clients.${other.client}: use the same ones` }]
  })
}

/**
 * Rejects a delivery into a member's own directories: `up` and `down` manage them, and other users cannot read them
 * all.
 */
function directoryProblems(inventory: Partly<Inventory>): InventoryProblem[] {
  const { paths, nodes = {}, tls } = inventory
  const keyedProblems = machineEntries(inventory).flatMap(({ client, name }): [string, InventoryProblem][] => {
    const directory = tls?.clients?.[client]?.deliver?.directory
    if (directory === undefined || !Object.hasOwn(nodes, name)) return []
    const { config, data, wal } = { ...defaultPaths(paths), ...pathOptions(paths), ...nodes[name]?.paths }
    const memberDirectory = [config, `${canonicalPath(config)}-admin`, data, wal].find(
      (each) => each && isWithin(canonicalPath(directory), canonicalPath(each)),
    )
    if (memberDirectory === undefined) return []
    const reason = `${memberDirectory} belongs to the member on ${name}: use a directory outside it`
    return [[client, { path: ['tls', 'clients', client, 'deliver', 'directory'], reason }]]
  })
  // Report each client once, even if it is delivered to several nodes.
  return [...new Map(keyedProblems).values()]
}
