import { afterAll, beforeAll, expect, test } from 'vitest'

import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { labReset } from '../../lab/lab.ts'
import { eventText, expectDone, problemsOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

// A new cluster keeps the CA of the ended one, and `state resolve` merges the certificates and revocations of all
// branches. So only the cluster's ID shows which branch fits the members.
const env = { PASSPHRASE: 'gulf-tidbit-overdue-snare-woven-clamp' }
let ana: Site
let ben: Site

beforeAll(async () => {
  await labReset(['node1'])
  ana = await newSite({ nodes: ['node1'], state: { passphrase: { env: 'PASSPHRASE' } } })
  Object.assign(ana.env, env)
  await expectDone(ana.run('up'))
  ben = await newSite({ ...ana.inventory, nodes: ['node1'], from: ana })
  Object.assign(ben.env, env)
})

afterAll(() => {
  for (const site of [ana, ben]) site.remove()
})

test('the state of a purged cluster cannot replace that of its successor', async () => {
  await expectDone(ana.run(['down', '--purge', '--yes']))
  await expectDone(ana.run(['up', '--yes']))
  await expectLedToOtherBranch(ben)
})

test('the same holds after a restore that could not store its state', async () => {
  const snapshot = `${ana.folder}/saved.db`
  await expectDone(ana.run(['snapshot save', snapshot]))
  await expectDone(runEtcdDeploy(['certs', 'issue', 'guest'], { cwd: ben.folder, env: ben.env, timeoutMs: 60_000 }))
  await expectDone(ana.run(['snapshot restore', snapshot, '--replace', '--yes'], { env: { PASSPHRASE: undefined } }))
  const branches = suggestionsOf((await ana.run('up')).stdout).map((args) => args[args.indexOf('--keep') + 1])
  await expectLedToOtherBranch(
    ana,
    branches.findLast((name) => name !== 'local'),
  )
})

async function expectLedToOtherBranch(site: Site, wrong = 'local'): Promise<void> {
  const refused = await site.run(['state resolve', '--keep', wrong, '--yes'])
  expect(problemsOf(refused), eventText(refused)).toMatchObject([{ code: 'pki-outdated', exitCode: 3 }])
  const [advice = []] = suggestionsOf(refused.stdout)
  await expectDone(runEtcdDeploy([...advice, '--yes'], { env: site.env, timeoutMs: 60_000 }))
  for (const each of [ana, ben]) await expectDone(each.run('up'))
}
