import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { allWaves } from '#engine/plan.ts'
import { type ObservedHost, type ObservedState } from '#observe/state.ts'
import stop from '../../../playbooks/stop.ts'
import { desiredState } from '../../unit/desired/samples.ts'
import { cluster, host, stopped } from '../../unit/observe/samples.ts'
import { putPrograms, runHere, temporaryFolder } from '../../unit/steps/local-script.ts'

const of = cluster()
const formed = { kind: 'formed', token: 't', clusterId: 'cc' } as const

/** All members are healthy and node1 is the leader, except for the given `others`. */
function observed(others: Record<string, ObservedHost> = {}): ObservedState {
  return { hosts: new Map(of.nodes.map(({ name }) => [name, others[name] ?? host(of, name)])) }
}

function waves(whole: boolean, from: ObservedState) {
  const [stage] = stop({ whole }).stages
  return allWaves(stage!, desiredState(of, from, formed), from)
}

test.skipIf(process.platform !== 'linux')(
  'a leader transfers its leadership before systemd stops it, and stays enabled',
  async () => {
    const folder = await temporaryFolder(onTestFinished)
    const bin = join(folder, 'bin')
    await mkdir(bin)
    await writeFile(join(folder, 'calls'), '')
    const note = (name: string): string => `echo "${name} $*" >>${folder}/calls`
    await putPrograms(bin, {
      systemctl: `${note('systemctl')}\n[ "$1" != show ] || echo ActiveState=active`,
      etcdctl: note('etcdctl'),
    })
    const [change] = waves(false, observed({ node2: stopped(of, 'node2') })).flatMap((wave) => wave)
    const [, unitName = '', , ...access] = change?.script.args ?? []
    const script = { text: change?.script.text ?? '', args: ['b2', unitName, join(bin, 'etcdctl'), ...access] }
    expect(await runHere(script, bin)).toMatchObject({ code: 0 })
    const calls = (await readFile(join(folder, 'calls'), 'utf8')).split('\n').filter((call) => !/ show /.test(call))
    expect(calls.slice(0, 2)).toEqual([
      'etcdctl move-leader b2',
      'systemctl stop etcd.service --job-mode=ignore-requirements',
    ])
    expect(calls.join()).not.toMatch(/disable/)
  },
)
