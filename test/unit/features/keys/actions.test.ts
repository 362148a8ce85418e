import { describe, expect, test } from 'vitest'

import type { KeyEvent } from '#etcd/kv/model.ts'
import { blockingWebhooks } from '#features/keys/kubernetes/cautions.ts'
import { itemOf } from '#features/keys/kubernetes/items.ts'
import { storedObject } from '#features/keys/kubernetes/stored.ts'
import { actionsOf, openEnd, type ActionJson } from '#features/keys/log/actions.ts'
import { mostTelling, withRepeats } from '#features/keys/log/changes.ts'
import { ChangeCollector } from '#features/keys/log/collector.ts'
import { readWhileInProgress } from '#features/keys/log/follow.ts'
import { logText } from '#features/keys/log/text.ts'
import { proposedPrefix } from '#features/keys/mistyped-prefix.ts'
import { selectionOf } from '#features/keys/selection.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { recordedHistory } from './history.ts'

function actions(events: readonly KeyEvent[], prefix = ''): ActionJson[] {
  const selection = selectionOf(prefix, {})
  const collector = new ChangeCollector(selection)
  collector.add(events)
  return actionsOf(collector, { selection, saved: [], newest: events.at(-1)?.modRevision ?? 0, limit: 20 }).actions
}
const commands = (events: readonly KeyEvent[], prefix?: string): string[] =>
  actions(events, prefix).map(({ command }) => command.slice(2).join(' '))

describe('in a recorded history of Kubernetes', () => {
  const history = recordedHistory()
  const between = (from: number, to = Infinity): KeyEvent[] =>
    history.filter(({ modRevision }) => modRevision >= from && modRevision <= to)
  const valueOf = (revision: number): Buffer => between(revision)[0]?.value ?? Buffer.of()

  test('each command of the user is one action, which begins at its first mark', () => {
    expect(commands(history)).toEqual([
      '--namespace a --revision 241 --until 242',
      '/registry/ --revision 249 --until 273',
      '--namespace a --revision 288 --until 289',
      '/registry/ --revision 300 --until 301',
      '--namespace quick --revision 311 --until 312',
      '--namespace b --revision 382 --until 383',
      '--namespace hang --revision 396 --until 397',
    ])
  })

  test('the actions are the same if the history lacks the creation of the objects', () => {
    const sizes = (events: KeyEvent[]) => actions(events).map(({ from, count }) => `${from}: ${count}`)
    // Without its value, the APIService of the CRDs counts too.
    expect(sizes(between(238))).toEqual(sizes(history).with(1, '250: 26'))
  })

  test('the key of a CRD leads to the whole action', () => {
    const key = '/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.shop.example'
    expect(commands(history, key)).toEqual(['/registry/ --revision 249 --until 273'])
  })

  test('an action that may be in progress has no end', () => {
    expect(commands(between(238, 330)).at(-1)).toBe('--namespace quick --revision 311')
  })

  test.each([
    ['ends an action after which the Leases have stopped', 0, ['--until', '330']],
    ['leaves an action open that still grows', 1, ['--revision', '311']],
  ])('the wait %s', async (_, perRound, ending) => {
    const selection = selectionOf('', {})
    const collector = new ChangeCollector(selection)
    collector.add(between(238, 330))
    let revision = 330
    const kv = {
      head: async () => ({ revision: (revision += perRound), clusterId: '1' }),
      async *events(from: number, to: number) {
        const key = Buffer.from(`/registry/secrets/quick/${to}`)
        if (from <= to) yield between(312, 312).map((event) => ({ ...event, key, modRevision: to }))
      },
    }
    const read = await readWhileInProgress(
      { kv, revision, emit() {}, async sleep() {} },
      (newest) => openEnd(collector.history, selection, newest),
      (events) => collector.add(events),
    )
    const last = actionsOf(collector, { selection, saved: [], limit: 20, ...read }).actions.at(-1)
    expect(last?.command.slice(-2)).toEqual(ending)
  })

  test('an uninstall begins at the mark of Helm, also if Secrets are encrypted', () => {
    const encrypted = history.map((event) =>
      event.type === 'put' && event.key.includes('/secrets/')
        ? { ...event, value: Buffer.from('k8s:enc:aescbc:v1:a:') }
        : event,
    )
    expect(actions(encrypted)[1]).toMatchObject({ from: 250, kubernetes: { release: 'a/shop' } })
  })

  test('the time of the hooks does not divide an uninstall', () => {
    const hooks = between(281, 288).map((event, index) => ({ ...event, modRevision: 251 + index }))
    const deletions = between(251, 280).map((event) => ({ ...event, modRevision: event.modRevision + 8 }))
    const late = deletions.filter(({ type }) => type === 'delete')
    expect(actions([...between(243, 250), ...hooks, ...late, ...between(290, 296)]).map(({ from }) => from)).toEqual([
      250,
    ])
  })

  test('another prefix of kube-apiserver is found', () => {
    const moved = history.map((event) => ({ ...event, key: Buffer.from(String(event.key).replace('registry', 'k')) }))
    expect(commands(moved).at(-1)).toBe('--namespace hang --etcd-prefix /k/ --revision 396 --until 397')
  })

  test('the text names the release, and what holds a namespace', async () => {
    const log = { v: 1, type: 'keys-log', from: 2, to: 429, notListed: 0, actionsNotListed: 0 } as const
    const lists = { missing: [], restores: [], changes: [], actions: actions(history) }
    const text = logText({ ...log, ...lists }, [], await loadColorsFor('stdout'))
    expect(text).toMatch(
      /:0\d \S+ +.*deleted the Helm release a\/shop, with 25 objects in 2 namespaces.*\n +4 Widget, /,
    )
    expect(text).toMatch(
      /Terminating: Namespace hang, held by 1 ConfigMap\n.*etcd-deploy keys restore --namespace hang/,
    )
  })

  test('a custom resource in CBOR is read', () => {
    expect(valueOf(162).toString('hex', 0, 3)).toBe('d9d9f7')
    expect(storedObject(valueOf(162))).toMatchObject({ kind: 'Widget', namespace: 'a', name: 'w1' })
    expect(storedObject(valueOf(162).subarray(0, 50))).toBeUndefined()
  })

  test('a webhook that may block its own Pod is named', () => {
    const items = (...paths: string[]) =>
      history.flatMap(({ key, value, version }) =>
        version === 1 && paths.some((path) => key.includes(path)) ? (itemOf('/registry/', key, value) ?? []) : [],
      )
    expect(blockingWebhooks(items('deployments/a/', 'webhookconf'), [])).toEqual([
      expect.stringMatching(/pods\.shop\.example.*validatingwebhookconfigurations\/shop$/),
    ])
    expect(blockingWebhooks(items('deployments/b/'), items('webhookconf'))).toEqual([])
  })

  test.each([
    ['/registry/nodes/', '/registry/minions/'],
    ['/registry/services/a/', '/registry/services/specs/a/'],
    ['/registry/ingresses/a/web', '/registry/ingress/a/web'],
    ['/registry/crds/', '/registry/apiextensions.k8s.io/customresourcedefinitions/'],
    ['/registry/widgets/a/', '/registry/shop.example/widgets/a/'],
    ['/registry/apps/deployments/', '/registry/deployments/'],
    ['secret/a/', '/registry/secrets/a/'],
    ['/registry/secerts/', '/registry/secrets/'],
    ['/apisix/route/', '/apisix/routes/'],
    ['apisix/', '/apisix/'],
    ['/registry/secrets/none/', undefined],
    ['/registry/services/specs/none/', undefined],
    ['/other/', undefined],
    ['/gap/', undefined],
  ])('the prefix %s gets the proposal %s', (prefix, expected) => {
    const keys = [...history.map(({ key }) => String(key)), '/apisix/routes/1', '/app/a']
    expect(proposedPrefix(prefix, '/registry/', keys)).toBe(expected)
  })
})

describe('among the keys of other programs', () => {
  /** One revision for each step. `-KEY` deletes, and `~KEY` writes with a lease. */
  const eventsOf = (...steps: (string | string[])[]): KeyEvent[] =>
    steps.flat().map((step, index) => ({
      type: step.startsWith('-') ? 'delete' : 'put',
      key: Buffer.from(step.replace(/^[-~]/, '')),
      value: Buffer.of(),
      modRevision: index + 2,
      createRevision: 1,
      version: 2,
      lease: step.startsWith('~') ? 7n : 0n,
    }))
  const beats = (count: number): string[] => Array<string>(count).fill('~/service/pg/members/a')
  const deleting = (directory: string, count: number): string[] =>
    Array.from({ length: count }, (_, index) => `-${directory}${index}`)

  test.each<[string, KeyEvent[], string[]]>([
    [
      'heartbeats divide actions, which may span directories',
      eventsOf(
        beats(6),
        deleting('/apisix/routes/', 3),
        deleting('/apisix/upstreams/', 2),
        beats(6),
        '-/apisix/routes/x',
      ),
      ['/apisix/ --revision 7 --until 12', '/apisix/routes/x --exact --revision 18'],
    ],
    [
      'a slow client deletes between heartbeats',
      eventsOf(
        deleting('/a/b/', 10).flatMap((step) => [step, ...beats(4)]),
        beats(50),
        '-/a/b/x',
      ),
      ['/a/b/ --revision 1 --until 47', '/a/b/x --exact --revision 101'],
    ],
    [
      'in a silent cluster, only a burst in one directory belongs together',
      eventsOf('-/a/x/1', deleting('/a/b/', 10), '-/a/y/1', '-/a/y/2'),
      [
        '/a/x/1 --exact --revision 1',
        '/a/b/ --revision 2 --until 12',
        '/a/y/1 --exact --revision 12',
        '/a/y/2 --exact --revision 13',
      ],
    ],
    ['the last burst may be in progress', eventsOf(deleting('/a/b/', 10)), ['/a/ --revision 1']],
    [
      'the last gap of a slow client is no end',
      eventsOf(deleting('/a/b/', 10).flatMap((step) => [step, ...beats(4)])),
      ['/a/ --revision 1'],
    ],
    ['an expired lease is no action', eventsOf('~/service/pg/leader', '-/service/pg/leader'), []],
    [
      'another program may use /registry/',
      eventsOf('-/registry/apps/a/b'),
      ['/registry/apps/a/b --exact --revision 1'],
    ],
  ])('%s', (_, events, expected) => {
    expect(commands(events)).toEqual(expected)
  })

  test('deletions and other changes are listed before heartbeats', () => {
    const collector = new ChangeCollector(selectionOf('', {}))
    collector.add(
      eventsOf('-/a', '/service/pg/config', beats(30), Array<string>(30).fill('/service/pg/status'), beats(3)),
    )
    const listed = mostTelling(withRepeats(collector.changes), 3)
    expect(listed.map(({ common }) => common)).toEqual(['/a', '/service/pg/config', '/service/pg/status'])
  })
})
