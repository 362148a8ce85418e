import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect } from 'vitest'

import { blocksOf, read, root } from '../../docs/pages.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { mustRun, type Ran } from '../../lab/process.ts'
import { sshCommand } from '../../lab/ssh.ts'
import type { Site } from '../support/site.ts'
import { agreed, type Followed } from './follow.ts'
import type { Reader } from './reader.ts'

/** The hosts of the lab cannot install chrony, so this creates a replacement. */
const standIn = `mkdir -p /etc/chrony/conf.d; ln -s /bin/sleep /usr/sbin/chronyd
printf '[Service]\\nExecStart=/usr/sbin/chronyd infinity\\n' >/etc/systemd/system/chrony.service; systemctl daemon-reload`

/** The hosts reach no package server. So each gets its own, with an update for a package whose configuration was edited. */
const pendingUpdate = `set -e; umask 022; mkdir /srv/packages; cd /srv/packages
for version in 1 2; do
  mkdir -p $version/DEBIAN $version/etc
  printf '%s\\n' 'Package: sample' "Version: $version" 'Architecture: all' 'Maintainer: lab' 'Description: sample' >$version/DEBIAN/control
  echo /etc/sample.conf >$version/DEBIAN/conffiles
  echo $version >$version/etc/sample.conf
  dpkg-deb --build $version $version.deb
done
dpkg --install 1.deb
echo edited >/etc/sample.conf
{ cat 2/DEBIAN/control; echo Filename: ./2.deb; echo Size: $(wc -c <2.deb); echo SHA256: $(sha256sum <2.deb | cut -c-64); } >Packages
rm -f /etc/apt/sources.list.d/*
echo 'deb [trusted=yes] file:/srv/packages ./' >/etc/apt/sources.list`

const hosts: NodeName[] = ['node1', 'node2', 'node3']

/** These pages are about the cluster that README.md creates, so README.md comes first. */
export function everyDay(site: Site, reader: Reader): Record<string, Followed> {
  const { folder } = reader
  return {
    'README.md': {
      steps: {
        'npm run demo': { untried: 'demo.first-lab.test.ts runs it' },
        'npm test': { untried: 'this test is a part of it' },
        'npm ci && node bin/etcd-deploy.js diagnose --from docs/examples/disk-stall.recording': {
          untried: 'test/programs/features/diagnose runs it',
        },
        'npm ci && npm pack && npm install -g ./etcd-deploy-*.tgz': {
          untried: 'the test of docs/install.md does this',
        },
        'etcd-deploy plan': {
          before: () => beginWithReadme(site),
          after: ({ stdout }) => expect(stdout).toMatch(/start the member/),
        },
        'etcd-deploy up': {
          after: async () =>
            healthyEndpoints(
              await reader.type(
                `${sshCommand('node2', 'deploy', ['sudo etcdctl endpoint health --cluster']).join(' ')} 2>&1`,
              ),
            ),
        },
        'etcd-deploy status': {
          after: (ran) => {
            healthy(ran)
            expect(columnsOf(ran.stdout)).toEqual(columnsOf(read('README.md')))
          },
        },
      },
    },
    'docs/everyday.md': {
      steps: {
        "etcd-deploy exec -- sh -c 'df -h /var/lib/etcd | tail -1'": {
          after: ({ stdout }) => expect(stdout.match(/%/g)).toHaveLength(3),
        },
        'etcd-deploy exec --sudo -- apt-get update': {
          before: () => Promise.all(hosts.map((host) => hostOutput(host, pendingUpdate))),
        },
        'etcd-deploy exec --rolling --reboot=if-needed --sudo -- env DEBIAN_FRONTEND=noninteractive apt-get -y --with-new-pkgs -o Dpkg::Options::=--force-confold upgrade':
          {
            after: async () => {
              for (const host of hosts)
                expect(await hostOutput(host, 'dpkg-query --show sample; cat /etc/sample.conf')).toBe(
                  'sample\t2\nedited\n',
                )
            },
          },
        'etcd-deploy exec --rolling --reboot --on node2': { untried: 'exec-rolling.test.ts reboots the hosts' },
        'etcd-deploy logs --follow': {
          typed: (command) => `timeout --preserve-status -s INT 8 ${command}`,
          code: 130,
          after: ({ stdout }) => expect(stdout).toMatch(/^node1 \| /m),
        },
        'eval "$(etcd-deploy endpoints --for etcdctl)"': {
          before: () => installEtcd(site, reader),
          typed: (command) => `${command} && etcdctl endpoint health 2>&1`,
          after: healthyEndpoints,
        },
        'eval "$(etcd-deploy completion bash)"': { typed: (command) => `bash -c '${command}'` },
        'eval "$(etcd-deploy completion zsh)"': { untried: 'the machine may have no zsh' },
        'etcd-deploy completion fish | source': { untried: 'the machine may have no fish' },
      },
    },
    'docs/space.md': { steps: { 'etcd-deploy space --reclaim': agreed } },
    'docs/playbooks.md': {
      steps: {
        'etcd-deploy run ./chrony.ts --dry-run': {
          before: async () => {
            copyFileSync(join(root, 'docs/examples/chrony.ts'), join(folder, 'chrony.ts'))
            await hostOutput('node1', standIn)
          },
          after: ({ stdout }) => expect(stdout).toContain('write /etc/chrony/conf.d/etcd-deploy.conf'),
        },
        'etcd-deploy run ./chrony.ts': {
          after: async () =>
            expect(await hostOutput('node1', 'cat /etc/chrony/conf.d/etcd-deploy.conf')).toMatch(/^server .* iburst$/m),
        },
      },
    },
    'docs/status.md': {},
    'docs/diagnose.md': {
      steps: {
        'etcd-deploy diagnose --since 6h --out recording.json': {
          untried: 'test/integration/diagnose saves a recording',
        },
        'etcd-deploy diagnose --since 02:50 --until 03:30': { untried: 'it depends on the time of day' },
        'etcd-deploy diagnose --from recording.json --json': { untried: 'test/integration/diagnose reads a recording' },
      },
    },
    'docs/check.md': {
      steps: {
        // The disk of the test machine may be too slow for etcd.
        'etcd-deploy check': {
          typed: (command) => `${command} || [ $? = 4 ]`,
          after: ({ stdout }) => expect(stdout).toContain('suit etcd'),
        },
        'etcd-deploy check --write': { untried: 'check.test.ts runs it with a timing that differs' },
        'etcd-deploy check --load s': { untried: 'it takes a minute, and check.test.ts runs it' },
      },
    },
    'docs/monitoring.md': {
      names: [
        ['/var/lib/prometheus/node-exporter', folder],
        ['/srv/etcd', folder],
      ],
      steps: {
        'etcd-deploy monitoring --out monitoring --dir /etc/prometheus/etcd': {
          ...agreed,
          // Later pages write the inventory again.
          after: () => site.edit({ metricsPort: 2381 }),
        },
      },
    },
    'docs/ci.md': {
      names: hosts.map((host, index) => [`10.0.0.${index + 1}`, labHost(host).address]),
      steps: {
        'ssh-keyscan 10.0.0.1 10.0.0.2 10.0.0.3 > known_hosts': {
          after: () => {
            const known = readFileSync(join(folder, 'known_hosts'), 'utf8')
            for (const host of hosts) expect(known).toContain(`${labHost(host).address} ssh-ed25519 `)
          },
        },
        'etcd-deploy plan -i prod.ts --detailed-exitcode': {
          before: () => copyFileSync(site.file, join(folder, 'prod.ts')),
        },
      },
    },
    'docs/maintain.md': {
      steps: {
        'etcd-deploy maintain --install': { untried: 'timer.release.test.ts runs it on a host of the lab' },
        'etcd-deploy maintain --dry-run': { untried: 'maintain.test.ts runs it while work is due' },
        'etcd-deploy history': { after: ({ stdout }) => expect(stdout).toMatch(/ADMINISTRATOR.*\n[^]* done /) },
      },
    },
    'docs/troubleshooting.md': {
      steps: {
        'ls -t ~/.local/state/etcd-deploy/runs': { after: ({ stdout }) => expect(stdout).not.toBe('') },
      },
    },
  }
}

/** Returns the complete inventory of a page, adapted to this lab. */
export function inventoryOf(page: string, site: Site, names: readonly (readonly [string, string])[] = []): string {
  const shown = blocksOf(page).find(({ text }) => text.includes('export default defineInventory'))?.text ?? ''
  const here = [...names, ['203.0.113.9', '127.0.0.1'], ['2222', String(labHost('node3').sshPort)]] as const
  const text = here
    .reduce((each, [name, one]) => each.replaceAll(name, one), shown)
    .replace(/version: '[\d.]+'/, `version: '${site.inventory.version}'`)
    .replaceAll(/10\.0\.0\.([123])\b/g, (_, number: string) => labHost(`node${number}` as 'node1').address)
  return withBinaries(text, site)
}

/** The lab cannot download etcd's releases. */
export function withBinaries(inventory: string, site: Site): string {
  return inventory.replace(/\}\)\n$/, `  binaries: ${JSON.stringify(site.inventory.binaries)},\n})\n`)
}

/** Resets the hosts, and writes the inventory of README.md. */
export async function beginWithReadme(site: Site): Promise<void> {
  await labReset(hosts)
  writeFileSync(site.file, inventoryOf('README.md', site))
}

/** Puts etcd's programs on the PATH of the reader. */
async function installEtcd({ inventory: { binaries } }: Site, { bin }: Reader): Promise<void> {
  await mustRun('tar', ['-C', bin, '--strip-components=1', '-xzf', (binaries as { file: string }).file])
}

function columnsOf(status: string): string[] | undefined {
  return /^MEMBER .*/m.exec(status)?.[0].split(/ +/)
}

function healthy({ stdout }: Ran): void {
  expect(stdout).toMatch(/3 members, all healthy/)
}

function healthyEndpoints({ stdout }: Ran): void {
  expect(stdout.match(/is healthy/g)).toHaveLength(3)
}
