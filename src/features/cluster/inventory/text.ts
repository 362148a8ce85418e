import type { Colors } from '#ui/colors.ts'
import { table, type Cell } from '#ui/table.ts'
import { cleanLine } from '#ui/text.ts'
import { countText, durationText } from '#ui/units.ts'

/** One value of the inventory, with the path of its key, such as `nodes.node1.ssh.port`, and where it comes from. */
interface Explained {
  path: readonly string[]
  value: Value | readonly Value[]
  from: Origin
}

type Value = string | number | boolean | null

/**
 * Where a value comes from:
 * - `inventory`: the file sets it at the path `at`, and reads the environment `variables` there
 * - `node`: the same, for a node that overrides the common value
 * - `environment` or `default`: the file does not set it. `unless` names an OpenSSH configuration that can override it.
 */
type Origin =
  | { kind: 'inventory' | 'node'; at: string; line?: number; variables?: string[] }
  | { kind: 'environment'; of: string; unless?: string }
  | { kind: 'default'; unless?: string }

/** Formats the resolved inventory: the cluster's settings, then those of all nodes, then those of single nodes. */
export function resolvedInventoryText(
  { name, version, file, nodes }: { name: string; version: string; file: string; nodes: readonly string[] },
  all: readonly Explained[],
  { colors, columns }: { colors: Colors; columns: number },
): string {
  const shared = nodes.length > 1 ? sharedValues(all, nodes.length) : []
  // `omittedKeys` is the number of keys to cut from the start of each path: 2 for `nodes.NAME`.
  const section = (title: string, rows: readonly Explained[], omittedKeys: number): string =>
    rows.length === 0
      ? ''
      : [colors.bold(cleanLine(title)), tableOf(rows, omittedKeys, file, colors, columns)].join('\n')
  const nodeSpecific = (node: string): Explained[] =>
    settingsForNode(all, node).filter((each) => !shared.includes(each))
  const sharedOfFirstNode = shared.filter(({ path }) => path[1] === nodes[0])
  const sections = [
    `${colors.bold(cleanLine(name))} on etcd ${cleanLine(version)}, ${countText(nodes.length, 'member')}: ${cleanLine(file)}`,
    section('the cluster', settingsForNode(all), 0),
    section('every node', sharedOfFirstNode, 2),
    ...nodes.map((node) => section(node, nodeSpecific(node), 2)),
  ]
  return sections.filter((text) => text !== '').join('\n\n')
}

/** The format for `--json`. */
export interface InventoryJson {
  v: 1
  type: 'inventory'
  cluster: string
  file: string
  warnings: readonly string[]
  values: readonly Explained[]
}

export function inventoryJson(
  { name, file, warnings }: { name: string; file: string; warnings: readonly string[] },
  all: readonly Explained[],
): InventoryJson {
  return { v: 1, type: 'inventory', cluster: name, file, warnings, values: all }
}

/** The values of this node. Without a node, those of the whole cluster. */
function settingsForNode(all: readonly Explained[], node?: string): Explained[] {
  return all.filter(({ path }) => (path[0] === 'nodes' ? path[1] : undefined) === node)
}

/** The values that all nodes have from the same source. */
function sharedValues(all: readonly Explained[], nodeCount: number): Explained[] {
  const ofNodes = all.filter(({ path }) => path[0] === 'nodes')
  const alike = Map.groupBy(ofNodes, ({ path, value, from }) => JSON.stringify([path.slice(2), value, from]))
  return [...alike.values()].filter((each) => each.length === nodeCount).flat()
}

function tableOf(
  rows: readonly Explained[],
  omittedKeys: number,
  file: string,
  colors: Colors,
  columns: number,
): string {
  const cells = rows.map((each): Cell[] => [
    each.path.slice(omittedKeys).join('.'),
    valueText(each),
    { text: originText(each, file.replace(/^.*\//, '')), style: colors.dim },
  ])
  return table([{ title: 'key' }, { title: 'value' }, { title: 'from' }], cells, { colors, maxWidth: columns })
}

function valueText({ path, value }: Explained): string {
  if (path.includes('timeouts') && typeof value === 'number') return durationText(value)
  if (Array.isArray(value)) return value.length === 0 ? 'none' : value.map(String).join(', ')
  if (value === false) return path.at(-1) === 'sudo' ? 'no' : 'none'
  if (value === true) return 'yes'
  return value === null ? 'not set' : String(value)
}

function originText({ path, from }: Explained, file: string): string {
  if (from.kind === 'environment' || from.kind === 'default') {
    const otherwise = from.unless === undefined ? '' : `, unless ${from.unless} sets it`
    return `${from.kind === 'environment' ? `environment: ${from.of}` : 'default'}${otherwise}`
  }
  const line = from.line === undefined ? file : `${file}:${from.line}`
  const hasSamePath = [path, path.slice(2)].some((each) => from.at === each.join('.'))
  const elsewhere = hasSamePath ? '' : `, ${from.at}`
  const nodeNote = from.kind === 'node' ? ", the node's own" : ''
  const variablesNote = from.variables === undefined ? '' : `, environment: ${from.variables.join(', ')}`
  return `${line}${nodeNote}${elsewhere}${variablesNote}`
}
