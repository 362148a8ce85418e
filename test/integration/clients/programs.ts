import { createHash } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { expect } from 'vitest'

import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { cachedFolder } from '../../lab/cached-folder.ts'
import { cache } from '../../lab/folders.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { ownApt } from '../../lab/releases/apt.ts'
import { fetchTarball, type Site } from '../support/site.ts'

export const members: NodeName[] = ['node1', 'node2', 'node3']

/** Returns what `endpoints --for` prints. */
export async function readSettingsFor(site: Site, ...args: string[]): Promise<string> {
  const command = ['endpoints', '-i', site.file, '--for', ...args]
  const { code, stdout, stderr } = await runEtcdDeploy(command, { timeoutMs: 60_000, env: site.env })
  expect(code, stderr).toBe(0)
  return stdout
}

/** Copies the etcdctl of a release to the host, and returns the command that runs it. */
export async function installEtcdctl(host: NodeName, version: string): Promise<string> {
  await mustRun('docker', ['cp', await fetchTarball(version), `${labHost(host).container}:/var/tmp/etcd.tar.gz`])
  await hostOutput(host, "cd /var/tmp; tar -xzf etcd.tar.gz --strip-components=1 --wildcards '*/etcdctl'")
  return 'ETCDCTL_API=3 /var/tmp/etcdctl --dial-timeout 15s --command-timeout 15s'
}

/** Installs packages of Debian 12 with the dependencies that the host lacks, and starts no service. The lab's hosts have no network. */
export async function installPackages(host: NodeName, names: readonly string[]): Promise<void> {
  const installed = await hostOutput(host, 'cat /var/lib/dpkg/status')
  const sum = createHash('sha256').update(installed).digest('hex').slice(0, 12)
  const directory = join(cache, 'packages', `${names.join('+')}-${sum}`)
  await cachedFolder(directory, (scratch) => download(scratch, names, installed))
  const { container } = labHost(host)
  await mustRun('docker', ['cp', directory, `${container}:/var/tmp/packages`])
  // With its sources, apt would try for minutes to download the same files.
  const script = `printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod 755 /usr/sbin/policy-rc.d
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io \\
      -o Dir::Etc::sourcelist=/dev/null -o Dir::Etc::sourceparts=/dev/null /var/tmp/packages/*.deb
    rm -r /var/tmp/packages`
  await mustRun('docker', ['exec', container, 'sh', '-ec', script], { timeoutMs: 480_000 })
}

/** Copies this machine's Node.js to the host, and installs the library that it needs. */
export async function installNode(host: NodeName): Promise<void> {
  await installPackages(host, ['libatomic1'])
  await mustRun('docker', ['cp', '-L', process.execPath, `${labHost(host).container}:/usr/local/bin/node`])
}

async function download(folder: string, names: readonly string[], installed: string): Promise<string> {
  await writeFile(join(folder, 'status'), installed)
  const apt = [...(await ownApt('bookworm', folder)), '-o', `Dir::State::status=${join(folder, 'status')}`]
  for (const words of [['update'], ['install', '-y', '--download-only', '--no-install-recommends', ...names]])
    await mustRun('apt-get', [...apt, ...words], { timeoutMs: 300_000 })
  return join(folder, 'cache/archives')
}

/** Runs a script of bash as a unit, in place of an earlier one. */
export async function startOn(host: NodeName, unit: string, script: string): Promise<void> {
  const start = `systemctl stop ${unit} || :; cat >/run/${unit}.sh; systemd-run --collect --unit ${unit} bash /run/${unit}.sh`
  await hostOutput(host, start, script)
}
