import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import pLimit from 'p-limit'

import type { AdoptJson } from '#features/adoption/report.ts'
import type { UnmanagedCluster, UnmanagedKind } from '../../found/found.ts'
import { kinds } from '../../found/kinds.ts'
import type { Clients } from '../../instruments/recorder.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { labHost, labReset, stateFiles, type NodeName } from '../../lab/lab.ts'
import { oneRelease } from '../../lab/releases/prepare.ts'

/** A cluster that etcd-deploy has not set up, and the controller of a person who wants to adopt it. */
export interface UnmanagedSite {
  found: UnmanagedCluster
  clients: Clients
  /** Runs the program beside the inventory, with `--json`. */
  run(command: string, ...args: string[]): Promise<Run>
  /** The same, but kills the program after the first line of its output that matches. */
  runKilled(killAfter: string, ...args: string[]): Promise<Run>
  /** Runs it as a person does, without `--json`. */
  runPlain(command: string, ...args: string[]): Promise<Run>
  /** Lets all later runs use this program, such as an earlier release, or the present one again. */
  useProgram(program?: string): void
  /** Runs `adopt ADDRESS` for the first host. If it succeeds, the inventory gets the lab's copy of the release. */
  look(...args: string[]): Promise<{ run: Run; answer: AdoptJson | undefined }>
  /** The text of the inventory. */
  inventory(): string
  /** Replaces the value of `binaries`, or removes the key. */
  useBinaries(source?: object): void
  /** Changes the text of the inventory. */
  edit(change: (text: string) => string): void
  remove(): void
}

/** Tests run side by side on different hosts, but all hosts are one project of Docker Compose. */
const oneAtATime = pLimit(1)

/** Resets the hosts and sets up a cluster of this kind on them. */
export async function unmanagedSite(kind: string | UnmanagedKind, hosts: readonly NodeName[]): Promise<UnmanagedSite> {
  await oneAtATime(() => labReset([...hosts]))
  const unmanagedCluster = await (typeof kind === 'string' ? kinds[kind] : kind)?.build(hosts)
  if (unmanagedCluster === undefined) throw new Error(`test/found has no kind ${JSON.stringify(kind)}`)
  return siteOf(unmanagedCluster, hosts)
}

/** The controller for a cluster that already runs on the hosts. */
export function siteOf(unmanagedCluster: UnmanagedCluster, hosts: readonly NodeName[]): UnmanagedSite {
  const folder = mkdtempSync(join(tmpdir(), 'adopt-'))
  const file = join(folder, 'inventory.ts')
  mkdirSync(join(folder, '.ssh'))
  copyFileSync(stateFiles.knownHosts, join(folder, '.ssh/known_hosts'))
  // Nothing listens on this port, so downloads fail on every machine.
  const offline = {
    HTTPS_PROXY: 'http://127.0.0.1:1',
    https_proxy: undefined,
    NO_PROXY: undefined,
    no_proxy: undefined,
  }
  const env = { ...offline, HOME: folder, XDG_STATE_HOME: join(folder, 'state'), SSH_AUTH_SOCK: undefined }
  let program: string | undefined
  const run: UnmanagedSite['run'] = (command, ...args) =>
    runEtcdDeploy([...command.split(' '), ...args, '--json'], {
      cwd: folder,
      env,
      timeoutMs: 400_000,
      ...(program && { program }),
    })
  const inventory = (): string => readFileSync(file, 'utf8')
  return {
    found: unmanagedCluster,
    clients: clientsOf(unmanagedCluster, hosts),
    run,
    runKilled: (killAfter, ...args) =>
      runEtcdDeploy([...args, '--json'], { cwd: folder, env, timeoutMs: 400_000, killAfter }),
    runPlain: (command, ...args) =>
      runEtcdDeploy([...command.split(' '), ...args], { cwd: folder, env, timeoutMs: 400_000 }),
    useProgram: (path) => void (program = path),
    async look(...args) {
      rmSync(file, { force: true })
      const ended = await run('adopt', labHost(hosts[0] ?? 'node1').address, '--ssh-key', stateFiles.key, ...args)
      if (ended.code !== 0) return { run: ended, answer: undefined }
      const answer = JSON.parse(ended.stdout) as AdoptJson
      if (args.includes('--binaries')) return { run: ended, answer }
      const version = answer.members[0]?.version ?? ''
      // The hosts of the lab cannot download etcd's releases.
      const { tarball } = await oneRelease(version)
      const binaries = `  binaries: { file: ${JSON.stringify(tarball)} },\n})\n`
      writeFileSync(
        file,
        inventory().replace(/\}\)\n$/, () => binaries),
      )
      return { run: ended, answer }
    },
    inventory,
    edit: (change) => writeFileSync(file, change(inventory())),
    useBinaries: (source) =>
      writeFileSync(
        file,
        inventory().replace(/binaries: \{[^}]*\},?/, source ? `binaries: ${JSON.stringify(source)},` : ''),
      ),
    remove: () => rmSync(folder, { recursive: true, force: true }),
  }
}

function clientsOf({ endpoints, tls }: UnmanagedCluster, hosts: readonly NodeName[]): Clients {
  const read = (path: string): string => readFileSync(path, 'utf8')
  return {
    endpoints: endpoints.map((url, index) => ({ name: hosts[index] ?? url, url })),
    ...(tls && { tls: { ca: read(tls.ca), cert: read(tls.cert), key: read(tls.key) } }),
  }
}
