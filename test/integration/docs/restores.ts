import { join } from 'node:path'

import { expect } from 'vitest'

import { snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import type { BackupsJson } from '#features/backups/list.ts'
import { hostOutput } from '../../lab/lab.ts'
import { sshCommand } from '../../lab/ssh.ts'
import type { Site } from '../support/site.ts'
import { beginWithReadme } from './every-day.ts'
import type { Followed } from './follow.ts'
import type { Reader } from './reader.ts'

const lostHosts = { untried: 'recover.test.ts runs it, with hosts that have lost their power' }

/** These pages use a cluster like that of README.md. */
export function restores(site: Site, reader: Reader): Record<string, Followed> {
  const { folder } = reader
  return {
    'docs/restore.md': {
      names: [['ssh deploy@10.0.0.1', sshCommand('node1', 'deploy', []).join(' ')]],
      steps: {
        'etcd-deploy recover': lostHosts,
        'etcd-deploy recover --gone node2,node3': lostHosts,
        'etcd-deploy member remove 10.0.0.3': lostHosts,
        'etcd-deploy member remove node2': lostHosts,
        'etcd-deploy snapshot save backup.db': {
          before: async () => {
            await beginWithReadme(site)
            expect(await reader.type('etcd-deploy up')).toMatchObject({ code: 0 })
            await hostOutput('node1', 'etcdctl put kept yes')
          },
        },
        'etcd-deploy snapshot restore --replace backup.db': {
          before: () => hostOutput('node1', 'etcdctl put kept changed; etcdctl put later yes'),
          shows: { name: 'replace', answers: ['prod'], keep: /^(⚠ all writes|The restore|Type )/ },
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
        'etcd-deploy snapshot status etcd.db': {
          after: ({ stdout }) => expect(stdout).toMatch(/etcd\.db: valid, revision /),
        },
        'etcd-deploy snapshot save - | age -R recipients > etcd.db.age': {
          typed: (command) => command.replace('age -R recipients', 'cat'),
          after: async () => expect((await snapshotStatus(join(folder, 'etcd.db.age'))).isProven).toBe(true),
        },
      },
    },
  }
}

async function newestBackup(reader: Reader): Promise<BackupsJson['backups'][number]> {
  const { stdout } = await reader.type('etcd-deploy backup list --json')
  const [newest] = (JSON.parse(stdout) as BackupsJson).backups
  if (newest === undefined) throw new Error('no host has a backup')
  return newest
}
