import { cpSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { quote } from '#base/quote.ts'
import { everyCommand } from '../../gate/tiers.ts'
import { folders } from '../../lab/folders.ts'
import { mustRun } from '../../lab/process.ts'
import { prepareReleases } from '../../lab/releases/prepare.ts'
import { startUserMachine, type UserMachine } from '../../lab/systems/user-machine.ts'

// README's two commands in a fresh clone of the last commit, on a new Debian with cgroup v2. Each test continues the previous one.
const timeout = 2_400_000
const repository = join(import.meta.dirname, '../../..')

describe.for(['bookworm', 'trixie'])('%s', { timeout }, (suite) => {
  let machine: UserMachine
  const inClone = (command: string): string => `export TZ=Asia/Kathmandu; cd "a clone" && ${command} 2>&1`
  const containers = async (): Promise<string[]> =>
    (await machine.output('docker ps -a --format "{{.Names}}"')).split('\n').filter(Boolean).toSorted()

  beforeAll(async () => {
    machine = await startUserMachine(suite, ['git', 'libatomic1'])
    // Debian's own Node.js is too old.
    await installNode(machine)
    await copyDownloads(machine)
    await machine.output('useradd --create-home --shell /bin/bash ada')
    for (const user of ['root', 'ada'])
      await machine.output(
        'git clone -q /srv/repository "a clone" && mkdir -p .cache && cp -r /srv/cache .cache/etcd-deploy-lab',
        user,
      )
  }, timeout)
  afterAll(() => machine?.end())

  test('without Docker, the demo of an ordinary user names the fix before it downloads anything', async () => {
    const { code, stdout } = await machine.run(inClone('npm run -s demo'), 'ada')
    expect(stdout).toMatch(/^Docker is missing: .*apt-get install docker\.io.*\n$/)
    expect(code).toBe(1)
    await machine.output(inClone('test ! -e node_modules'), 'ada')
  })

  test('root without Docker runs both commands', () => runBoth('root'))

  test("outside the group docker, npm test passes without the lab, and gives Docker's answer", async () => {
    const output = await passingTests('ada')
    expect(output).toMatch(/Skipped:\n(.*\n)*.*all tests on the lab's hosts: .*permission denied.*usermod -aG docker/)
  })

  test('an ordinary user of the group docker runs both commands', async () => {
    await machine.output('usermod -aG docker ada')
    await runBoth('ada')
  })

  async function runBoth(user: string): Promise<void> {
    const demo = await machine.output(inClone('npm run demo'), user)
    expect(demo).toContain('3 members, all healthy')
    const ofDemo = await containers()
    expect(ofDemo).toHaveLength(3)
    const cgroups = await machine.output(`docker exec ${ofDemo[0]} find /sys/fs/cgroup -type d`)
    expect(cgroups).toContain('/sys/fs/cgroup/system.slice/etcd')
    expect(cgroups).not.toContain('docker')

    expect(await passingTests(user)).toMatch(/✓ integration tests/)
    expect(await containers()).toEqual(ofDemo)
    const [advised = ''] = /alias .*\n.*/.exec(demo) ?? []
    const status = await machine.output(inClone(`sh -c ${quote(advised)}`), user)
    expect(status).toContain('3 members, all healthy')
    await machine.output(inClone('npm run demo -- --down'), user)
    expect(await containers()).toEqual([])
  }

  async function passingTests(user: string): Promise<string> {
    const { code, stdout } = await machine.run(inClone('npm test'), user)
    console.log(`${suite}, ${user}:\n${stdout.slice(stdout.lastIndexOf('\n\n', stdout.lastIndexOf('\n\n') - 1))}`)
    expect(code, stdout).toBe(0)
    expect(stdout).toMatch(/\n\d{4,} passed, 0 failed.*\n$/)
    return stdout
  }
})

async function installNode({ root }: UserMachine): Promise<void> {
  cpSync(process.execPath, join(root, 'usr/local/bin/node'))
  await mustRun('npm', ['install', '--global', '--prefix', join(root, 'usr/local'), 'npm@11'])
}

/** Gives the machine the repository and the releases of etcd, as GitHub may be out of reach. */
async function copyDownloads({ root }: UserMachine): Promise<void> {
  const srv = join(root, 'srv')
  await mustRun('git', ['bundle', 'create', '-q', join(srv, 'repository'), 'HEAD'], { cwd: repository })
  mkdirSync(join(srv, 'cache'))
  for (const { version } of (await prepareReleases(undefined, everyCommand.releases)).ready)
    cpSync(join(folders.releases, `v${version}`), join(srv, `cache/releases/v${version}`), { recursive: true })
}
