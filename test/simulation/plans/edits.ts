import { labRelease } from '../../lab/releases/versions.ts'
import { cluster, nodeLine, type Scenario } from '../scenarios.ts'

/** An edit of the inventory of a running cluster. */
export interface Edit extends Pick<Scenario, 'begin' | 'setUp'> {
  edits: ((inventory: string) => string)[]
  /** The commands of its plan, or the code with which `plan` refuses it. */
  expected: string[] | string
}

const version = (release: string) => (text: string) => text.replace(/(?<=version: ')[^']+/, release)
const entered = (node: string) => (text: string) => text.replace(/(?= {2}\},\n\}\n$)/, nodeLine(node))
const deleted = (node: string) => (text: string) => text.replace(nodeLine(node), '')
const tuned = (text: string) => text.replace(/(?= {2}nodes: )/, "  settings: { 'snapshot-count': 20000 },\n")

/** Its inventory has node5, which is no member yet. */
const threeOfFive = cluster({ nodes: 5, members: 3 })

export const edits: Record<string, Edit> = {
  'a setting': { ...cluster({}), edits: [tuned], expected: ['up'] },
  'a new version': { ...cluster({}), edits: [version(labRelease['3.7'])], expected: ['upgrade'] },
  'a version that needs two restarts': {
    ...cluster({ version: labRelease['3.5'], tls: 'off' }),
    edits: [version(labRelease['3.6'])],
    expected: ['upgrade'],
  },
  'an older version': {
    ...cluster({ tls: 'off' }),
    edits: [version(labRelease['3.5'])],
    expected: [`upgrade ${labRelease['3.5']}`],
  },
  'two new nodes and a setting': {
    ...threeOfFive,
    edits: [entered('node4'), tuned],
    expected: ['member add node5', 'member add node4', 'up'],
  },
  'a new node and a new version': {
    ...threeOfFive,
    edits: [version(labRelease['3.7'])],
    expected: ['upgrade', 'member add node5'],
  },
  'a new node with a password for root': {
    ...cluster({ nodes: 4, members: 3, tls: 'off', hasPassword: true }),
    edits: [],
    expected: ['member add node4'],
  },
  'two deleted nodes': {
    ...cluster({ nodes: 5 }),
    edits: [deleted('node4'), deleted('node5')],
    expected: ['member remove node4', 'member remove node5'],
  },
  'a new node in place of a dead one': {
    ...cluster({ nodes: 5, members: 3 }, 'kill node3'),
    edits: [deleted('node3')],
    expected: ['member remove node3', 'member add node5'],
  },
  'a new address': {
    ...cluster({ hasSecondAddresses: true }),
    edits: [(text) => text.replace('10.0.0.2', '10.0.1.2')],
    expected: ['change-ip'],
  },
  TLS: { ...cluster({ tls: 'off' }), edits: [(text) => text.replace("'off'", "'mutual'")], expected: ['tls enable'] },
  'a deleted node and a new version': {
    ...cluster({ nodes: 5 }),
    edits: [deleted('node5'), version(labRelease['3.7'])],
    expected: 'edits-conflict',
  },
  'a deleted node that the quorum needs': {
    ...cluster({}, 'stop node2'),
    edits: [deleted('node3')],
    expected: 'refused',
  },
  'a new node and a renamed one': {
    ...threeOfFive,
    edits: [(text) => text.replace('node2:', 'second:')],
    expected: 'refused',
  },
}
