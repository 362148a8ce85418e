import { labRelease } from '../lab/releases/versions.ts'
import { isTrusted } from './model/certificates.ts'
import { textOf } from './model/files.ts'
import { newWorld, type Machine, type World } from './model/world.ts'

/** An operation on a cluster, to be cut and disturbed. */
export interface Scenario {
  /** Returns the hosts and the inventory, before any command. */
  begin(): World
  /** The steps that lead to the cluster before the operation. */
  setUp: string[]
  /** The commands of an undisturbed run. */
  commands: string[]
  /** Each of these traces follows each cut. At first, node1 is the leader. */
  faults: string[]
  /** Each of these happens at each moment of the first command, which then goes on. second-events.ts lists them. */
  secondEvents?: string[]
  /** After each fault, the user also tries each of these traces, although nothing advises it. */
  attempts?: string[]
  /** The command may leave no record: the user repeats it when the cluster is healthy. */
  isRepeated?: true
  /** The snapshot on the controller whose data the operation restores. */
  restores?: string
  /** The command that the user tries first. Its refusal must lead to `commands`. */
  refused?: string
  /** Returns how many of the operation's pauses this running member has left behind. */
  pausesBehind?(machine: Machine, before: World): number
}

/** A scenario, and its cluster before the operation. */
export interface Setting {
  scenario: Scenario
  before: World
}

/** node2 restarts first, and node1 last. */
const inRollingChange = ['stop node1', 'wipe node2', 'kill node1', 'kill node2']
/** node1 gets the requests, and node5 joins or leaves. */
const inMemberChange = ['stop node3', 'wipe node3', 'kill node1', 'stop node5', 'wipe node5', 'kill node5']
/** In a recovery, node2 has the newest data. */
const inRestore = ['stop node1', 'wipe node2', 'kill node2']
/** node1 has raised the alarm. */
const inReclaim = ['stop node2', 'wipe node2', 'kill node1']
const ca = ['rotate-certs --ca', 'rotate-certs --ca --continue', 'rotate-certs --ca --continue']
/** Of the two survivors, node1 has missed a write. */
const lossOfQuorum = ['stop node1', 'put newest', 'kill node3', 'kill node4', 'kill node5']
const secondRuns = ['terminal', 'controller'].flatMap((place) =>
  ['yes', 'no'].flatMap((answer) => [`${place} says ${answer}`, `waiting ${place} says ${answer}`]),
)
const reinstalledInUpgrade = [`upgrade ${labRelease['3.7']} @upgrade-member.sh`, 'reinstall node3']
const backup = ['put saved', 'snapshot save backup.db', 'put unsaved']
/** The commands that stop, remove or start members. node1 leads, and the faults concern node2 or node3. */
const onMembers = [
  ...['node1', 'node2'].flatMap((node) =>
    ['stop --on', 'restart --on', 'member remove', 'member replace'].map((command) => `${command} ${node}`),
  ),
  'exec --rolling --on node1 -- true',
  'exec --rolling -- true',
  'start',
  'start --on node3',
  'restart',
  'restart --on node3',
  'member remove node3',
  'up',
  'tune; up',
  `upgrade ${labRelease['3.7']}`,
]
const withTls = ['rotate-certs --ca', 'tls isolate-peers', 'change-ip --map 10.0.0.1=10.0.1.1']

const hold = (node: string): string => `stop --on ${node} --hold work`
const nextPatch = labRelease['3.6'].replace(/\d+$/, (patch) => String(Number(patch) + 1))

export const authLine = "  auth: { root: { password: { env: 'ROOT_PASSWORD' } } },\n"

export const scenarios: Record<string, Scenario> = {
  upgrade: {
    ...cluster({ version: labRelease['3.6'] }),
    commands: [`upgrade ${labRelease['3.7']}`],
    faults: inRollingChange,
  },
  'upgrade-from-3.5': {
    ...cluster({ version: labRelease['3.5'], tls: 'off' }),
    commands: [`upgrade ${labRelease['3.6']}`],
    faults: [...inRollingChange, 'cut node2 node3', 'force-apart node2'],
  },
  downgrade: { ...cluster({ tls: 'off' }), commands: [`upgrade ${labRelease['3.5']}`], faults: inRollingChange },
  'member-add': {
    ...cluster({ nodes: 5, members: 4 }),
    commands: ['member add node5'],
    faults: inMemberChange,
  },
  'member-remove': {
    ...cluster({ nodes: 5, tls: 'off' }),
    commands: ['member remove node5'],
    faults: inMemberChange,
  },
  'member-replace': {
    ...cluster({ nodes: 5, tls: 'off' }, 'kill node5'),
    commands: ['member replace node5 --with 10.0.0.9'],
    faults: inMemberChange,
  },
  'replace-with-tls': {
    ...cluster({}, 'kill node3'),
    commands: ['member replace node3 --with 10.0.0.9'],
    faults: ['stop node2'],
  },
  'member-rebuild': {
    ...cluster({ nodes: 5, tls: 'off' }, 'wipe node5'),
    commands: ['member replace node5'],
    faults: ['wipe node3', 'wipe node5', 'kill node5'],
  },
  'reinstall-in-add': {
    ...cluster({ nodes: 4, members: 3, tls: 'off' }),
    commands: ['member add node4'],
    faults: ['reinstall node2', 'reinstall node4'],
  },
  'reinstall-in-rebuild': {
    ...cluster({ tls: 'off' }, 'reinstall node3'),
    commands: ['member replace node3'],
    faults: ['reinstall node3'],
  },
  // Each of two voters holds the quorum.
  'replace-of-two': {
    ...cluster({ nodes: 2, tls: 'off' }, 'put first'),
    commands: ['member replace node2'],
    faults: ['stop node1', 'stop node2', 'wipe node2', 'kill node2'],
  },
  'remove-of-two': {
    ...cluster({ nodes: 2, tls: 'off' }, 'put first'),
    commands: ['member remove node2'],
    faults: ['stop node1', 'stop node2', 'wipe node2', 'kill node2'],
  },
  'grow-from-one': {
    ...cluster({ nodes: 3, members: 1, tls: 'off' }, 'enter node2', 'put first'),
    commands: ['member add node2 node3'],
    faults: ['stop node1', 'stop node2', 'wipe node2', 'wipe node2; boot node1'],
  },
  'replace-stopped': {
    ...cluster({ tls: 'off' }, 'put first', 'stop node3'),
    commands: ['member replace node3'],
    faults: ['kill node1', 'kill node1; stop node2'],
  },
  'change-ip': {
    ...cluster({ hasSecondAddresses: true }),
    commands: ['change-ip --map 10.0.0.1=10.0.1.1,10.0.0.2=10.0.1.2'],
    faults: inRollingChange,
  },
  'change-ip-keep-old': {
    ...cluster({ hasSecondAddresses: true }),
    commands: ['change-ip --map 10.0.0.1=10.0.1.1,10.0.0.2=10.0.1.2 --keep-old', 'change-ip --continue'],
    pausesBehind: pausesOfMove,
    faults: inRollingChange,
  },
  'tls-enable': {
    ...cluster({ tls: 'off' }),
    commands: ['tls enable', 'tls enable --continue'],
    faults: inRollingChange,
    pausesBehind: pausesOfTls,
  },
  'ca-rotation': { ...cluster({}), commands: ca, faults: inRollingChange, pausesBehind: pausesOfRotation },
  'isolate-peers': { ...cluster({}), commands: ['tls isolate-peers'], faults: inRollingChange, isRepeated: true },
  adopt: {
    ...cluster({}, 'disown', 'adopt 10.0.0.1 --cluster prod --ssh-user root'),
    commands: ['adopt --convert'],
    isRepeated: true,
    faults: [...inRollingChange, 'stop node2'],
  },
  'exec-rolling': {
    ...cluster({ tls: 'off' }),
    commands: ['exec --rolling -- true'],
    faults: [...inRollingChange, 'cut node2 node3', 'force-apart node2'],
  },
  'replace-in-upgrade': {
    ...cluster({ tls: 'off' }, `upgrade ${labRelease['3.7']} @upgrade-member.sh`, 'kill node3'),
    commands: ['member replace node3 --with 10.0.0.9', 'upgrade'],
    faults: ['kill node3'],
  },
  'rebuild-in-upgrade': {
    ...cluster({ tls: 'off' }, ...reinstalledInUpgrade),
    refused: 'upgrade',
    commands: ['member replace node3', 'upgrade'],
    faults: [],
  },
  'remove-in-upgrade': {
    ...cluster({ tls: 'off' }, ...reinstalledInUpgrade),
    commands: ['member remove node3', 'upgrade --allow-downtime'],
    faults: ['stop node1'],
  },
  // With two members, the last stage of the rotation would lose the quorum.
  'add-in-rotation': {
    ...cluster(
      {},
      'rotate-certs --ca',
      'unplug node3',
      'member remove node3',
      'rotate-certs --ca --continue',
      'boot node3',
      'member remove node3',
      'enter node3',
    ),
    commands: ['member add node3', 'rotate-certs --ca --continue'],
    faults: [],
  },
  'replace-in-downgrade': {
    ...cluster({ tls: 'off' }, `upgrade ${labRelease['3.5']} @enable-downgrade.sh`, 'wipe node3'),
    commands: ['member replace node3', 'upgrade'],
    faults: [],
  },
  'replace-in-tls-enable': {
    ...cluster({ tls: 'off', hasPassword: true }, 'tls enable', 'kill node3'),
    commands: ['member replace node3 --with 10.0.0.9', 'tls enable --continue'],
    faults: [],
    pausesBehind: pausesOfTls,
  },
  'recover-in-tls-enable': {
    ...cluster({ tls: 'off', hasPassword: true }, 'tls enable', 'put first', 'wipe node2', 'wipe node3'),
    commands: ['recover', 'tls enable --continue'],
    faults: [],
    pausesBehind: pausesOfTls,
  },
  'tls-enable-with-login': {
    ...cluster({ tls: 'off', hasPassword: true }),
    commands: ['tls enable', 'tls enable --continue'],
    faults: ['wipe node2'],
    pausesBehind: pausesOfTls,
  },
  login: {
    ...cluster({ tls: 'off', hasPassword: true }),
    commands: ['up'],
    faults: ['forget node1', 'forget node1; wipe node2', 'stop node1', 'kill node1'],
  },
  recover: {
    ...cluster({ nodes: 5, tls: 'off', hasPassword: true }, 'put first', ...lossOfQuorum),
    commands: ['recover --gone node3,node4,node5'],
    faults: inRestore,
  },
  'recover-large': {
    ...cluster({ nodes: 5 }, 'put-large first', ...lossOfQuorum),
    commands: ['recover --gone node3,node4,node5'],
    faults: [...inRestore, 'kill node1'],
  },
  'returned-host': {
    ...cluster(
      { tls: 'off' },
      'put first',
      'unplug node2',
      'kill node3',
      'recover --gone node2,node3',
      'boot node2',
      'enter node2',
    ),
    refused: 'member add node2',
    commands: ['member remove node2', 'member add node2'],
    faults: ['boot node2', 'stop node1', 'stop node2', 'wipe node2'],
  },
  restore: {
    ...cluster({ tls: 'off' }, ...backup, 'down'),
    commands: ['snapshot restore backup.db'],
    restores: 'backup.db',
    faults: inRestore,
  },
  'restore-replace': {
    // The snapshot has authentication off, so the restore must patch it.
    ...cluster({ tls: 'off', hasPassword: true }, 'auth disable', ...backup, 'auth enable'),
    commands: ['snapshot restore --replace backup.db'],
    restores: 'backup.db',
    faults: inRestore,
  },
  'restore-events': {
    ...cluster({ tls: 'off' }, ...backup, 'put unsaved-too'),
    commands: ['snapshot restore --replace backup.db'],
    restores: 'backup.db',
    faults: ['try-put later', 'try-put later; kill node3', 'try-put later; wipe node1'],
    secondEvents: ['kill node1', 'kill node3', ...secondRuns],
  },
  // The file is uploaded before the question, to node1, whose member the others join.
  'restore-large-events': {
    ...cluster({}, 'put-large first', ...backup, 'put unsaved-too'),
    commands: ['snapshot restore --replace backup.db'],
    restores: 'backup.db',
    faults: ['try-put later; kill node1'],
    secondEvents: ['kill node1', 'terminal says no', 'waiting terminal says no', 'controller says yes'],
  },
  'restore-without-host': {
    ...cluster({ tls: 'off' }, ...backup, 'unplug node3', 'put unsaved-too'),
    commands: ['snapshot restore --replace backup.db --gone node3'],
    restores: 'backup.db',
    faults: ['try-put later', 'boot node3; try-put later'],
    secondEvents: ['boot node3', 'kill node2'],
  },
  // With any of the dead hosts, the survivors have a quorum again.
  'recover-events': {
    ...cluster({ nodes: 4, tls: 'off' }, 'stop node1', 'put newest', 'unplug node3', 'unplug node4', 'boot node1'),
    commands: ['recover --gone node3,node4'],
    faults: ['try-put later', 'boot node3; try-put later'],
    secondEvents: ['boot node3', 'kill node1', ...secondRuns],
  },
  // Only the dead hosts have the last write.
  'recover-large-events': {
    ...cluster({}, 'put-large first', 'stop node1', 'put newest', 'unplug node2', 'unplug node3', 'boot node1'),
    commands: ['recover --gone node2,node3'],
    faults: ['boot node3; try-put later'],
    secondEvents: ['boot node3', 'waiting terminal says no', 'controller says yes'],
  },
  // Of five members, one can be defragmented while another is stopped.
  reclaim: { ...cluster({ nodes: 5, tls: 'off' }, 'fill 10%'), commands: ['space --reclaim'], faults: inReclaim },
  'reclaim-quota': { ...cluster({ tls: 'off' }, 'fill 100%'), commands: ['space --reclaim'], faults: inReclaim },
  'by-hand': {
    ...cluster({ tls: 'off' }, 'put first'),
    commands: ['up'],
    faults: [
      'restore-one node1',
      'restore-one node3',
      'restore-one node3; stop node3',
      'restore-one node3; stop node1',
      'restore-one node3; kill node1; kill node2',
      'restore-all node1',
      'force-new node3',
      'add-voter node1',
      'add-voter node1; stop node3',
      'add-voter node1; kill node3',
      'add-learner node1',
      'unlist node3',
      'relist node3',
      'defrag-as-root node3',
      'migrate node3',
      'enable-downgrade node1',
      'enable-downgrade node1; wipe node3',
      'wrong-url node3',
      'save-beside node3; wipe node3',
      'save-beside node3; restore-one node3',
    ],
  },
  'by-hand-single': {
    ...cluster({ nodes: 1, tls: 'off' }, 'put first'),
    commands: ['up'],
    faults: ['add-voter node1', 'add-voter node1; stop node1', 'restore-all node1'],
  },
  'links-of-three': {
    ...cluster({ hasSecondAddresses: true }),
    commands: ['up'],
    faults: [
      'cut node2 node3',
      'cut node1 node3',
      'block node2 node3',
      'block node3 node1',
      'cut node2 node3; stop node1',
      'cut node2 node3; stop node3',
      'cut node1 node3; wipe node2',
    ],
    attempts: [...onMembers, ...withTls],
  },
  'links-of-five': {
    ...cluster({ nodes: 5, tls: 'off' }),
    commands: ['up'],
    faults: [
      'cut node2 node3',
      'cut node2 node3; cut node4 node5; stop node4',
      'cut node1 node2; stop node4',
      // Only node1 reaches a majority.
      'kill node5; cut node2 node3; cut node2 node4; cut node3 node4',
      'stop node5; block node2 node3; block node3 node4; block node4 node2',
    ],
    attempts: [...onMembers, 'tls enable'],
  },
  'foreign-of-three': {
    ...cluster({ hasSecondAddresses: true }),
    commands: ['up'],
    faults: [
      'force-apart node3',
      'force-apart node3; stop node2',
      'force-apart node3; stop node2; stop node1',
      'force-apart node3; kill node1',
    ],
    attempts: [...onMembers, ...withTls, 'exec --rolling --on node3 -- true', 'recover --gone node1'],
  },
  'foreign-of-five': {
    ...cluster({ nodes: 5, tls: 'off' }),
    commands: ['up'],
    faults: ['force-apart node3', 'force-apart node3; stop node2', 'force-apart node3; force-apart node2'],
    attempts: [...onMembers, 'tls enable'],
  },
  hold: {
    ...cluster({ nodes: 5, tls: 'off' }, 'put first'),
    commands: ['stop --on node1,node5 --hold work', 'start --on node1,node5'],
    faults: ['boot node5', 'unplug node5', 'wipe node5', 'kill node5', 'stop node2', 'kill node2'],
  },
  'hold-of-three': {
    ...cluster({}, 'put first', hold('node3')),
    commands: ['start --on node3'],
    faults: [
      'kill node3',
      'reinstall node3',
      'kill node1',
      'wipe node2',
      'stop node2; kill node1',
      'kill node1; kill node2',
    ],
  },
  'work-beside-hold': {
    ...cluster({ nodes: 5, hasSecondAddresses: true }, hold('node5')),
    commands: ['up', 'start --on node5'],
    faults: ['boot node5', 'unplug node5'],
    attempts: [
      ...onMembers,
      ...withTls,
      `upgrade ${nextPatch}`,
      'rotate-certs',
      'space --reclaim',
      'member replace node5',
      'member remove node4 node5',
    ],
  },
  'rotation-beside-hold': {
    ...cluster({ nodes: 5 }, hold('node5'), 'tune', 'up'),
    commands: [...ca, 'start --on node5'],
    faults: ['boot node5'],
    pausesBehind: pausesOfRotation,
  },
  'remove-several': {
    ...cluster({ nodes: 5, tls: 'off' }, 'kill node4', 'kill node5'),
    commands: ['member remove node4 node5'],
    faults: ['stop node2'],
  },
  'no-operation': {
    ...cluster({ nodes: 5 }),
    commands: ['up'],
    faults: [
      'stop node1',
      'wipe node1',
      'kill node1',
      'damage node2; wipe node3',
      'kill node2; kill node3',
      'wipe node2; wipe node3',
      'reinstall node4; reinstall node5',
      'kill node4; kill node5; reinstall node3',
      'wipe node2; stop node3',
      'kill node1; kill node2; wipe node3',
      'kill node1; wipe node2; wipe node3',
    ],
  },
}

interface Shape {
  nodes?: number
  /** The first nodes, with which the cluster is formed. */
  members?: number
  version?: string
  tls?: 'off' | 'mutual'
  hasSecondAddresses?: true
  /** Authentication is on, and root has a password. */
  hasPassword?: true
}

export function cluster(shape: Shape, ...more: string[]): Pick<Scenario, 'begin' | 'setUp'> {
  const { nodes = 3, members = nodes, version = labRelease['3.6'], tls = 'mutual' } = shape
  const lines = Array.from({ length: members }, (_, index) => nodeLine(`node${index + 1}`))
  const auth = shape.hasPassword ? authLine : ''
  const text = `export default {
  cluster: 'prod',
  version: '${version}',
  tls: { mode: '${tls}' },
  ssh: { user: 'root' },
  backup: false,
${auth}  nodes: {
${lines.join('')}  },
}
`
  const begin = (): World => {
    const world = newWorld(nodes)
    if (shape.hasSecondAddresses)
      for (const [index, machine] of world.machines.slice(0, nodes).entries())
        machine.addresses.push(`10.0.1.${index + 1}`)
    return { ...world, controller: new Map([['inventory.ts', { text, mode: 0o100644 }]]) }
  }
  return { begin, setUp: ['up', ...(members < nodes ? [`enter node${nodes}`] : []), ...more] }
}

export function nodeLine(node: string): string {
  return `    ${node}: { address: '10.0.0.${node.at(-1)}' },\n`
}

/** A member that replaces a lost one serves only at its new address. */
function pausesOfMove({ process, addresses, data }: Machine, before: World): number {
  const isOriginal = before.etcd.members.some(({ id }) => id === data?.memberId)
  return Number(isOriginal && process?.environment['ETCD_LISTEN_CLIENT_URLS']?.includes(`/${addresses[0]}:`) === false)
}

function pausesOfTls({ process }: Machine): number {
  return Number(process?.environment['ETCD_LISTEN_CLIENT_URLS']?.includes('http:') === false)
}

/** Clients need the new CA before a member serves its certificate, and their own before members drop the old CA. */
function pausesOfRotation(machine: Machine, before: World): number {
  const [first] = before.machines
  const { clientCas = '', environment = {} } = machine.process ?? {}
  const oldCa = first?.process?.clientCas ?? ''
  if (!isTrusted(oldCa, clientCas)) return 2
  return Number(!isTrusted(textOf(machine, environment['ETCD_CERT_FILE']), oldCa))
}
