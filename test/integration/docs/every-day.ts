import { copyFileSync, rmSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'vitest'
import type { BackupsJson } from '../../../src/features/backups/list.ts'
import { snapshotStatus } from '../../../src/etcd/snapshot-status.ts'
import { blocksOf, root } from '../../docs/pages.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import type { Ran } from '../../lab/process.ts'
import { sshCommand } from '../../lab/ssh.ts'
import type { Site } from '../support/site.ts'
import { agreed, type Followed } from './follow.ts'
import type { Reader } from './reader.ts'

/** The hosts of the lab cannot install chrony, so this creates a replacement. */
const standIn = `mkdir -p /etc/chrony/conf.d; ln -s /bin/sleep /usr/sbin/chronyd
printf '[Service]\\nExecStart=/usr/sbin/chronyd infinity\\n' >/etc/systemd/system/chrony.service; systemctl daemon-reload`

const packages = 'installed.test.ts installs the packages if they were built'

const lostHosts = { untried: 'recover.test.ts runs it, with hosts that have lost their power' }

const adoption = 'the test of docs/adopt.md runs it, with a cluster that can be adopted'

/** These pages are about the cluster that README.md creates, so README.md comes first. */
export function everyDay(site: Site, reader: Reader): Record<string, Followed> {
  const { folder } = reader
  return {
    'README.md': {
      steps: {
        'npm ci && npm run package': { untried: packages },
        'sudo apt install ./packages/etcd-deploy_*_amd64.deb': { untried: packages },
        'sudo dnf install ./packages/etcd-deploy-*.x86_64.rpm': { untried: packages },
        'tar -xzf packages/etcd-deploy-*-linux-x64.tar.gz': { untried: packages },
        // The demo needs the real home directory, which contains the lab's cache.
        'npm run demo': { typed: (command) => `cd '${root}' && HOME='${homedir()}' ${command}`, after: healthy },
        'npm test': { untried: 'this test is a part of it' },
        'etcd-deploy plan inventory.ts': {
          before: async () => {
            await labReset(['node1', 'node2', 'node3'])
            writeFileSync(site.file, inventoryOf('README.md', site))
          },
          after: ({ stdout }) => expect(stdout).toMatch(/start the member/),
        },
        'sudo etcdctl endpoint health --cluster': {
          typed: (command) => `${sshCommand('node2', 'deploy', [command]).join(' ')} 2>&1`,
          after: healthyEndpoints,
        },
        'etcd-deploy status': { after: healthy },
        'etcd-deploy adopt 10.0.0.1': { untried: adoption },
        'etcd-deploy adopt --convert': { untried: adoption },
      },
    },
    'docs/everyday.md': {
      steps: {
        "etcd-deploy exec -- sh -c 'df -h /var/lib/etcd | tail -1'": {
          after: ({ stdout }) => expect(stdout.match(/%/g)).toHaveLength(3),
        },
        'etcd-deploy exec --sudo -- apt-get update': { untried: 'the hosts of the lab reach no package server' },
        'etcd-deploy exec --rolling --reboot=if-needed --sudo -- env DEBIAN_FRONTEND=noninteractive apt-get -y --with-new-pkgs -o Dpkg::Options::=--force-confold upgrade':
          {
            // The hosts of the lab cannot download packages.
            typed: (command) => `${command} --simulate`,
          },
        'etcd-deploy exec --rolling --reboot --on node2': { untried: 'exec-rolling.test.ts reboots the hosts' },
        'etcd-deploy logs --follow': {
          typed: (command) => `timeout --preserve-status -s INT 5 ${command}`,
          code: 130,
          after: ({ stdout }) => expect(stdout).toMatch(/^node1 \| /m),
        },
        'eval "$(etcd-deploy endpoints --for etcdctl)"': {
          before: () => reader.type(`tar -C '${reader.bin}' --strip-components=1 -xzf '${tarball(site)}'`),
          typed: (command) => `${command} && etcdctl endpoint health 2>&1`,
          after: healthyEndpoints,
        },
        'eval "$(etcd-deploy completion bash)"': { typed: (command) => `bash -c '${command}'` },
        'eval "$(etcd-deploy completion zsh)"': { untried: 'the machine may have no zsh' },
        'etcd-deploy completion fish | source': { untried: 'the machine may have no fish' },
        'etcd-deploy snapshot status backup.db': {
          before: () => reader.type('etcd-deploy snapshot save backup.db'),
          after: ({ stdout }) => expect(stdout).toMatch(/backup\.db: valid, revision /),
        },
      },
    },
    'docs/space.md': { steps: { 'etcd-deploy space --reclaim': agreed } },
    'docs/restore.md': {
      names: [['ssh deploy@10.0.0.1', sshCommand('node1', 'deploy', []).join(' ')]],
      steps: {
        'etcd-deploy recover': lostHosts,
        'etcd-deploy recover --gone node2,node3': lostHosts,
        'etcd-deploy member remove node2': lostHosts,
        'etcd-deploy member remove 10.0.0.3': lostHosts,
        'etcd-deploy snapshot save backup.db': {
          before: async () => {
            rmSync(join(folder, 'backup.db'))
            await hostOutput('node1', 'etcdctl put kept yes')
          },
        },
        'etcd-deploy snapshot restore --replace backup.db': agreed,
        'etcd-deploy down': agreed,
        'etcd --data-dir old.etcd --listen-client-urls http://127.0.0.1:12379 --advertise-client-urls http://127.0.0.1:12379 --listen-peer-urls http://127.0.0.1:12380 &':
          { typed: (command) => `timeout 30 ${command.replace('&', '>/dev/null 2>&1 &')}` },
        'etcdctl --endpoints http://127.0.0.1:12379 get KEY': {
          typed: (command) => `sleep 3; ${command.replace('KEY', 'kept')}`,
          after: ({ stdout }) => expect(stdout).toBe('kept\nyes\n'),
        },
        "ssh deploy@10.0.0.1 'sudo cat /var/lib/etcd/member.2026-12-17T180300Z/snap/db' > node1.db": {
          typed: async (command) => {
            const folder = await hostOutput('node1', 'cd /var/lib/etcd; ls -d member.* | tail -1')
            return command.replace(/member\.[^/]+/, folder.trim())
          },
        },
        'etcd-deploy snapshot restore node1.db --skip-hash-check': {
          before: () => reader.type('etcd-deploy down --yes'),
        },
      },
    },
    'docs/backups.md': {
      steps: {
        'etcd-deploy backup now': { before: () => hostOutput('node1', 'etcdctl put saved yes') },
        'etcd-deploy backup fetch 2026-11-21T06-00-00Z-node1': {
          typed: async (command) => command.replace(/\S+$/, (await newestBackup(reader)).name),
        },
        'etcd-deploy snapshot test --latest': {
          after: ({ stderr }) => expect(stderr).toContain('compared all keys and values'),
        },
        'etcd-deploy snapshot restore --latest': {
          before: () => reader.type('etcd-deploy down --yes'),
          // The pages before this one have created several clusters, each of which may have saved a backup.
          typed: async (command) => `${command} --cluster-id ${(await newestBackup(reader)).clusterId}`,
        },
        'etcd-deploy snapshot save - | age -R recipients > etcd.db.age': {
          typed: (command) => command.replace('age -R recipients', 'cat'),
          after: () => expect(snapshotStatus(join(folder, 'etcd.db.age')).isProven).toBe(true),
        },
      },
    },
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
    },
    'docs/ci.md': {
      names: [
        ['/backup/', `${folder}/`],
        ['/srv/etcd', folder],
      ],
      steps: {
        'etcd-deploy plan -i prod.ts --detailed-exitcode': {
          before: () => copyFileSync(site.file, join(folder, 'prod.ts')),
        },
        'docker build -t controller .': { untried: packages },
        'docker run --rm -v "$PWD:/site" controller plan': { untried: packages },
        'cd /srv/etcd && etcd-deploy rotate-certs --if-expiring 30d --yes': { after: silent },
        "cd /srv/etcd && etcd-deploy certs list --local --max-days 20 >/dev/null || echo 'etcd: certificates end soon'":
          { after: silent },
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
    .replaceAll(/10\.0\.0\.([123])\b/g, (_, number: string) => labHost(`node${number}` as 'node1').address)
  return withBinaries(text, site)
}

/** The lab cannot download etcd's releases. */
export function withBinaries(inventory: string, site: Site): string {
  return inventory.replace(/\}\)\n$/, `  binaries: ${JSON.stringify(site.inventory.binaries)},\n})\n`)
}

function tarball({ inventory: { binaries } }: Site): string {
  return (binaries as { file: string }).file
}

function healthy({ stdout }: Ran): void {
  expect(stdout).toMatch(/3 members, all healthy/)
}

function healthyEndpoints({ stdout }: Ran): void {
  expect(stdout.match(/is healthy/g)).toHaveLength(3)
}

function silent({ stdout, stderr }: Ran): void {
  expect(stdout + stderr).toBe('')
}

async function newestBackup(reader: Reader): Promise<BackupsJson['backups'][number]> {
  const { stdout } = await reader.type('etcd-deploy backup list --json')
  const [newest] = (JSON.parse(stdout) as BackupsJson).backups
  if (newest === undefined) throw new Error('no host has a backup')
  return newest
}
