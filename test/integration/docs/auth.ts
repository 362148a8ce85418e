import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect } from 'vitest'

import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import type { Site } from '../support/site.ts'
import type { Followed } from './follow.ts'

const password = 'Pa55word-of-patroni'

export function auth(site: Site): Record<string, Followed> {
  return {
    'docs/auth.md': {
      steps: {
        'etcd-deploy up': { before: () => declareUsers(site) },
        'etcd-deploy auth enable': {
          typed: (command) => `${command} --yes`,
          before: () => hostOutput('node1', 'echo by-hand | etcdctl user passwd patroni --interactive=false'),
          after: () => hostOutput('node1', 'etcdctl --user patroni user get patroni', `${password}\n`),
        },
        'etcd-deploy endpoints --for patroni': {
          after: ({ stdout }) => expect(stdout).toContain('  username: patroni\n  password: PASSWORD\n'),
        },
        'etcd-deploy auth list': {
          after: ({ stdout }) => expect(readFileSync('docs/auth.md', 'utf8')).toContain(`\`\`\`text\n${stdout}\`\`\``),
        },
        'etcd-deploy auth rotate-key': { typed: (command) => `${command} --yes --allow-downtime` },
      },
    },
  }
}

/** The inventory of the page, on one host. */
async function declareUsers(site: Site): Promise<void> {
  await labReset(['node1'])
  const file = join(site.folder, 'password')
  writeFileSync(file, `${password}\n`, { mode: 0o600 })
  site.edit({
    nodes: { node1: { address: labHost('node1').address } },
    tls: {
      clients: { patroni: { cn: false }, 'kube-apiserver': { cn: 'apiserver' } },
    },
    auth: {
      roles: { patroni: { readWrite: ['/service/'] } },
      users: {
        patroni: { roles: ['patroni'], password: { file } },
        apiserver: { roles: ['root'] },
      },
    },
  })
}
