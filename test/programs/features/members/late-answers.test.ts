import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { DesiredState } from '#desired/state.ts'
import { nextWave } from '#engine/plan.ts'
import type { Step } from '#engine/playbook.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { addMember, promote } from '#features/members/add-steps.ts'
import type { ObservedState } from '#observe/state.ts'
import { desiredState } from '../../../unit/desired/samples.ts'
import { cluster, etcd, host, memberEntries } from '../../../unit/observe/samples.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

/**
 * Acts like etcd with a frozen leader: it applies a request, but answers too late. It refuses the same request the second time, with etcd's
 * own messages. The file `members` has the output of `member list`.
 */
const etcdctl = `
case "$*" in
*'member list') cat "$HOST/members" ;;
*'member add'*)
  if grep -q unstarted "$HOST/members"; then echo 'Error: etcdserver: Peer URLs already exists' >&2; exit 1; fi
  for word do case $word in --peer-urls=*) echo "c3, unstarted, , \${word#*=}, , true" >>"$HOST/members" ;; esac; done
  echo 'Error: context deadline exceeded' >&2; exit 1 ;;
*'member promote c3')
  if grep -q '^c3.*false' "$HOST/members"; then echo 'Error: etcdserver: can only promote a learner member' >&2; exit 1; fi
  echo 'c3, started, node3, https://10.0.0.3:2380, https://10.0.0.3:2379, false' >"$HOST/members"
  echo 'Error: etcdserver: request timed out' >&2; exit 1 ;;
esac`

const of = cluster()
const two = memberEntries(of).filter(({ name }) => name !== 'node3')
const learner: MemberEntry = {
  id: 'c3',
  name: 'node3',
  peerUrls: ['https://10.0.0.3:2380'],
  clientUrls: [],
  isLearner: true,
}

test.each([
  ['added', addMember, two, 'a1, started, node1, https://10.0.0.1:2380, https://10.0.0.1:2379, false\n'],
  ['made a voter', promote, [...two, learner], ''],
] as const)('the script succeeds if the member was %s, but the answer was lost', async (_, step, members, list) => {
  const folder = await temporaryFolder(onTestFinished)
  await writeFile(join(folder, 'members'), list)
  await putPrograms(folder, { etcdctl: `HOST=${folder}\n${etcdctl}`, systemctl: 'echo MainPID=4000001' })
  const { text, args = [] } = scriptOf(step, [...members])
  const own = args.map((arg) => (arg === layoutOf(of).etcdctl ? join(folder, 'etcdctl') : arg))
  const { code, stdout } = await runHere({ text, args: own }, folder)
  expect([code, stdout]).toEqual([0, ''])
})

/** Only the second voter accepts a change. The first takes it for lost, and a member must not be asked to remove itself. */
const withLostPeer = `
case "$*" in
*'member list')
  echo 'a1, started, node1, http://10.0.0.1:2380, http://10.0.0.1:2379, false'
  echo 'c3, started, node3, http://10.0.0.3:2380, http://10.0.0.3:2379, false'
  echo 'd4, started, node4, http://10.0.0.4:2380, http://10.0.0.4:2379, true'
  echo 'b2, started, node2, http://10.0.0.2:2380, https://10.0.0.2:2379,http://10.0.0.2:2379, false' ;;
*'member add'* | *'member remove c3')
  echo "$ETCDCTL_ENDPOINTS" >>"$HOST/asked"
  [ "$ETCDCTL_ENDPOINTS" = http://10.0.0.2:2379 ] || { echo 'Error: etcdserver: unhealthy cluster' >&2; exit 1; } ;;
esac`

test.each([
  ['add-member.sh', ['node5', 'http://10.0.0.5:2380', '--learner'], ['1', '3', '2']],
  ['remove-member.sh', ['c3', '', '', '0', ''], ['1', '2']],
])('%s asks the other voters if its own member takes a peer for lost', async (name, args, others) => {
  const folder = await temporaryFolder(onTestFinished)
  await putPrograms(folder, {
    etcdctl: `HOST=${folder}\n${withLostPeer}`,
    systemctl: 'echo MainPID=4000001',
    sleep: ':',
  })
  const text = shellFile(import.meta.url, `../../../../src/features/members/${name}`)
  const access = ['etcd', join(folder, 'etcdctl'), '', '', '', 'http://127.0.0.1:2379']
  expect(await runHere({ text, args: [...args, ...access] }, folder)).toMatchObject({ code: 0, stderr: '' })
  const asked = (await readFile(join(folder, 'asked'), 'utf8')).trim().split('\n')
  expect([...new Set(asked)]).toEqual(['http://127.0.0.1:2379', ...others.map((last) => `http://10.0.0.${last}:2379`)])
})

function scriptOf(step: Step<DesiredState, ObservedState>, members: MemberEntry[]) {
  const observed: ObservedState = {
    hosts: new Map(of.nodes.map(({ name }) => [name, host(of, name, { etcd: etcd(of, name, { members }) })])),
  }
  const desired = { ...desiredState(of, observed, { kind: 'formed', token: 't', clusterId: 'cc' }), joins: 'node3' }
  const [change] = nextWave([step], desired, observed)
  if (change === undefined) throw new Error('no change')
  return change.script
}
