import { join } from 'node:path'

import { afterAll, describe, expect, test } from 'vitest'

import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { askApiserver, canGetApiserver, startApiserver } from '../support/kube-apiserver.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventText, notesOf } from '../support/run-events.ts'
import { nextJob, type Site } from '../support/site.ts'
import { members, readSettingsFor } from './programs.ts'
import { addSecondAddresses, clientStatus, clientWarnings } from './verdicts.ts'

const { address } = labHost('node4')
const client = `${address} (apiserver)`
const rotate = ['rotate-certs', '--ca']
let site: Site

describe.runIf(canGetApiserver)('kube-apiserver', { timeout: 900_000 }, () => {
  afterAll(async () => {
    site.remove()
    await labReset([...members, 'node4'])
  })

  test('that gets the files of a CA rotation but no restart is named by each stage and by status', async () => {
    await start()
    await run(0, ...rotate, '--no-snapshot')
    site = await nextJob(site)
    const atRisk = `have not reconnected since the pause began: ${client}`
    // This stage exits with 4 only if kube-apiserver happens to open a further connection.
    const second = await site.run([...rotate, '--continue', '--yes'], { timeoutMs: 400_000 })
    expect(clientWarnings(second)).toContain(atRisk)
    expect(notesOf(second)).toContain('kube-apiserver needs a restart')

    const rejected = `client-rejected: the client ${client} cannot connect to`
    const warnings = clientWarnings(await run(4, ...rotate, '--continue'))
    expect(warnings).toContain(atRisk)
    expect(warnings).toContain(rejected)
    await expect
      .poll(() => clientStatus(site), patience)
      .toEqual({ code: 4, warnings: expect.stringContaining(rejected) as string })

    await restart()
    await expect.poll(() => clientStatus(site), patience).toEqual({ code: 0, warnings: '' })
  })

  test('works throughout a CA rotation by the printed instructions', async () => {
    site.remove()
    await start()
    const notes = notesOf(await run(0, ...rotate, '--no-snapshot'))
    expect(notes).toContain(join(site.pki, 'test', 'clients', 'ca.crt'))
    expect(notes).toContain('kube-apiserver needs a restart')
    await restart()
    const second = await run(0, ...rotate, '--continue')
    expect(notesOf(second)).toContain('kube-apiserver reads the new files by itself')
    expect(clientWarnings(second) + clientWarnings(await run(0, ...rotate, '--continue'))).toBe('')
    await expectStored('new-ca')
  })

  test('works throughout a move of all members by the printed instructions', async () => {
    const { there } = await addSecondAddresses()
    const notes = notesOf(await run(0, 'change-ip', '--map', there, '--keep-old', '--no-snapshot'))
    expect(notes).toContain(`still at an old endpoint: ${client}`)
    expect(notes).toContain('kube-apiserver needs a restart')
    await expectStored('at-both')
    await restart()
    expect(clientWarnings(await run(0, 'change-ip', '--continue'))).toBe('')
    await expectStored('moved')
    expect(await clientStatus(site)).toEqual({ code: 0, warnings: '' })
  })
})

const patience = { timeout: 180_000, interval: 2000 }

/** Without `reloadWith`, the rotation copies the files and pauses. */
async function start(): Promise<void> {
  await labReset(['node4'])
  const deliver = { to: [address], directory: '/etc/kubernetes/pki/etcd' }
  site = await newCluster(members, { tls: { clients: { apiserver: { cn: 'apiserver', deliver } } } })
  await restart()
}

let starts = 0

async function restart(): Promise<void> {
  await hostOutput('node4', 'systemctl stop kube-apiserver || :; systemctl reset-failed')
  await startApiserver('node4', await readSettingsFor(site, 'kube-apiserver'))
  await expectStored(`start-${++starts}`)
}

async function run(code: number, ...words: string[]): ReturnType<Site['run']> {
  const ended = await site.run([...words, '--yes'], { timeoutMs: 400_000 })
  expect(ended.code, eventText(ended)).toBe(code)
  return ended
}

async function expectStored(name: string): Promise<void> {
  const stored = async (): Promise<string> => {
    await askApiserver('node4', 'POST', '/api/v1/namespaces', { metadata: { name } })
    return hostOutput('node1', `etcdctl get --keys-only /registry/namespaces/${name}`)
  }
  await expect.poll(stored, patience).toContain(name)
}
