import { describe, expect, test } from 'vitest'

import type { OperationRecord } from '#engine/operation.ts'
import type { MemberState } from '#observe/member-state.ts'
import { admit, type CommandRequest, type StateOf } from '#preflight/admit.ts'
import { repairsOf } from '#preflight/repairs.ts'
import { withSuspended } from '#preflight/typed-operation.ts'
import { operations, recordOf } from './admit-cases.ts'

type Name = keyof typeof operations
type Kinds = Record<string, MemberState['kind']>

/** All other members are healthy. node4 has the ID `new`. */
const states =
  (kinds: Kinds = {}): StateOf =>
  (name) => ({
    kind: kinds[name] ?? 'healthy',
    id: kinds[name] === 'absent' ? undefined : name === 'node4' ? 'new' : name,
  })

const names = Object.keys(operations) as Name[]
const admitted = (request: CommandRequest, kinds?: Kinds): Name[] =>
  names.filter((name) => admit(request, operations[name], states(kinds)).does !== 'refuse')

const keepMembers: Name[] = ['rotate-certs --ca', 'tls enable', 'upgrade', 'exec --rolling']
const planned: Name[] = [...keepMembers, 'change-ip', 'adopt']
const joins: Name[] = ['member add', 'member replace']
const noRestore: Name[] = [...planned, ...joins, 'member remove']
const later = 'of a later release'
const replace = (node: string): CommandRequest => ({ command: 'member replace', node })
const remove = (node: string): CommandRequest => ({ command: 'member remove', node })

test.each<[CommandRequest, Kinds, Name[]]>([
  [{ command: 'exec --rolling' }, {}, ['rotate-certs --ca', 'exec --rolling']],
  [{ command: 'change-ip' }, {}, ['rotate-certs --ca', 'change-ip']],
  [{ command: 'snapshot restore --replace' }, {}, [...noRestore, 'snapshot restore --replace', later]],
  [{ command: 'recover' }, {}, [...noRestore, 'recover', 'recover through one member', later]],
  [{ command: 'rotate-certs --if-expiring' }, {}, keepMembers],
  [{ command: 'space --reclaim' }, {}, keepMembers],
  [{ command: 'start' }, {}, noRestore],
  [{ command: 'keys restore' }, {}, [...noRestore, later]],
  [{ command: 'member add', node: 'node3' }, {}, [...keepMembers, 'change-ip']],
  [replace('node3'), {}, planned],
  [replace('node4'), {}, [...planned, 'member replace']],
  [replace('node4'), { node4: 'lost' }, [...planned, ...joins]],
  [replace('node4'), { node4: 'without data' }, noRestore],
  [remove('node3'), {}, [...planned, ...joins, later]],
  [remove('node3'), { node4: 'joining' }, [...planned, later]],
  [remove('node4'), {}, [...noRestore, later]],
  [remove('node4'), { node4: 'lost' }, [...noRestore, later]],
  [remove('node4'), { node4: 'without data' }, [...noRestore, later]],
])('%j with %j runs during exactly these operations', (request, kinds, expected) => {
  expect(admitted(request, kinds)).toEqual(expected)
})

describe.each(['lost', 'without data', 'down'] as const)('a member that is %s', (kind) => {
  test.each(['absent', 'joining', 'healthy'] as const)(
    'is repaired during all but a restore, if node4 is %s',
    (node4) => {
      expect(admitted(replace('node3'), { node3: kind, node4 })).toEqual(noRestore)
      expect(admitted(remove('node3'), { node3: kind, node4 })).toEqual([...noRestore, later])
    },
  )
})

test('planned work waits, and members change one at a time', () => {
  expect(admitted({ command: 'up' })).toEqual([])
  expect(admitted({ command: 'tls enable' })).toEqual(['tls enable'])
  expect(admitted({ command: 'upgrade' })).toEqual(['rotate-certs --ca', 'upgrade'])
  expect(admitted({ command: 'certs revoke' })).toEqual(keepMembers)
  expect(admitted({ command: 'member add', node: 'node5' })).toEqual([...keepMembers, 'change-ip'])
  expect(admitted(replace('node3'), { node4: 'joining' })).toEqual(planned)
  const restart = { command: 'restart', on: new Set(['node3']) } as const
  expect(admitted(restart)).toEqual([])
  expect(admitted(restart, { node3: 'down' })).toEqual(noRestore.filter((name) => name !== 'adopt'))
  expect(admitted({ command: 'start', on: new Set(['node4']) })).toEqual(planned)
})

test('the member of an operation can be started by name if there is no quorum', () => {
  const start = { command: 'start', on: new Set(['node4']) } as const
  const does = (state: MemberState) => admit(start, operations['member replace'], () => state).does
  expect(does({ kind: 'down', isClusterDown: true })).toBe('run')
  expect(does({ kind: 'down', id: 'new', isClusterDown: true })).toBe('run')
  expect(does({ kind: 'down', id: 'new' })).toBe('refuse')
  expect(does({ kind: 'without data', isClusterDown: true })).toBe('refuse')
})

test('no restore ends another one, unless that has served and lost its quorum', () => {
  expect(admitted({ command: 'recover' })).not.toContain('snapshot restore --replace')
  const served = recordOf('snapshot restore --replace', { onHost: {} })
  expect(admit({ command: 'recover' }, served, states()).does).toBe('end')
})

const rotation = operations['rotate-certs --ca']
const over = (name: Name, suspended: OperationRecord): OperationRecord => ({ ...operations[name], suspended })
const moving = (...nodes: string[]) => recordOf('change-ip', { moves: nodes.map((node) => ({ node })) }, rotation)

test.each<[string, CommandRequest, OperationRecord, Kinds, string[]]>([
  [
    'a rotation outlasts a recovery',
    { command: 'recover' },
    over('member add', over('upgrade', rotation)),
    {},
    ['rotate-certs --ca'],
  ],
  [
    'tls enable outlasts a recovery',
    { command: 'recover' },
    over('member add', operations['tls enable']),
    {},
    ['tls enable'],
  ],
  ['the only move ends with its member', replace('node3'), moving('node3'), {}, ['rotate-certs --ca']],
  ['an add ends with its node', remove('node4'), over('member add', rotation), {}, ['rotate-certs --ca']],
  [
    'an add waits while its node is a learner',
    replace('node3'),
    operations['member add'],
    { node3: 'lost', node4: 'joining' },
    ['member add'],
  ],
  [
    'an add ends once its node votes',
    replace('node3'),
    over('member add', rotation),
    { node3: 'lost' },
    ['rotate-certs --ca'],
  ],
  [
    'a suspended replacement ends with its node',
    remove('node4'),
    recordOf('member replace', { node: 'node3', id: 'node3' }, operations['member replace']),
    { node4: 'lost' },
    ['member replace'],
  ],
])('%s', (_, request, record, kinds, left) => {
  const admission = admit(request, record, states(kinds))
  expect('suspended' in admission && withSuspended(admission.suspended).map(({ name }) => name)).toEqual(left)
})

test('a repair drops the move of its member, and keeps the others', () => {
  expect(admit(replace('node3'), moving('node2', 'node3'), states())).toEqual({
    does: 'suspend',
    suspended: moving('node2'),
  })
})

test.each<[string, MemberState, boolean, string]>([
  ['resumes before the old member has left', { kind: 'without data', id: 'old' }, false, 'resume'],
  ['resumes while the new one joins', { kind: 'joining', id: 'new' }, false, 'resume'],
  ['resumes once the new one votes', { kind: 'healthy', id: 'new' }, false, 'resume'],
  ['begins again if the new one has lost its data', { kind: 'without data', id: 'new' }, false, 'end'],
  ['begins again for another host', { kind: 'absent' }, true, 'end'],
])('a replacement %s', (_, state, namesOtherHost, does) => {
  const request = { command: 'member replace', node: 'node4', namesOtherHost } as const
  expect(admit(request, operations['member replace'], () => state).does).toBe(does)
})

test.each<[string, Name, Kinds, string[]]>([
  ['a replacement comes first', 'upgrade', { node3: 'lost' }, ['member replace', 'member remove']],
  ['one of two lost members must be removed', 'upgrade', { node3: 'lost', node2: 'without data' }, ['member remove']],
  [
    'a lost learner is no obstacle',
    'member add',
    { node3: 'lost', node4: 'lost' },
    ['member replace', 'member remove'],
  ],
  ['a restore admits no repair', 'recover', { node3: 'lost' }, []],
])('in advice, %s', (_, name, kinds, commands) => {
  const stateOf: StateOf = (node) => ({ ...states(kinds)(node), isLearner: node === 'node4' })
  const members = { names: ['node1', 'node2', 'node3', 'node4'], stateOf }
  expect(repairsOf('node3', operations[name], members).map(({ command }) => command)).toEqual(commands)
})

test('a lost pki/ can be rebuilt during every operation, and only the record of a rotation ends', () => {
  const does = (name: Name) => admit({ command: 'adopt', takesBack: true }, operations[name], states()).does
  expect(names.filter((name) => does(name) !== 'run').map((name) => [name, does(name)])).toEqual([
    ['rotate-certs --ca', 'end'],
    ['adopt', 'resume'],
  ])
})
