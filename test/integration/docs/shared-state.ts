import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect } from 'vitest'

import { read } from '../../docs/pages.ts'
import { labHost, labReset } from '../../lab/lab.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import type { Followed, Step } from './follow.ts'

export function sharedState(site: Site): Record<string, Followed> {
  const withPassphrase: Step = { typed: (command) => `ETCD_STATE_PASSPHRASE=$(cat passphrase) ${command}` }
  return {
    'docs/shared-state.md': {
      // leaver.test.ts follows that section.
      takes: (line) => !isAboutLeaver(line),
      names: [['10.0.0.1', labHost('node1').address]],
      steps: {
        'etcd-deploy state passphrase --generate': { typed: (command) => `${command} >passphrase` },
        'etcd-deploy up': [{ ...withPassphrase, before: () => withoutState(site) }, withPassphrase],
        'etcd-deploy state fetch deploy@10.0.0.1 --ssh-key ~/.ssh/id_ed25519': {
          typed: (command) => `mkdir new && cd new && ETCD_STATE_PASSPHRASE=$(cat ../passphrase) ${command}`,
          after: ({ stderr }) => expect(stderr).toContain('fetched the shared state 1'),
        },
        'etcd-deploy state resolve --keep local': withPassphrase,
        'etcd-deploy state restore /mnt/copies --nodes node1=10.0.1.1 --gone node1': {
          untried: 'it needs new hosts: test/integration/state/controllers.test.ts',
        },
        'etcd-deploy state passphrase --new file:new-passphrase': {
          ...withPassphrase,
          before: () =>
            writeFileSync(join(site.folder, 'new-passphrase'), 'ember-unsaid-pouch-rigor-falcon-dwindle\r\n'),
        },
      },
    },
  }
}

export function isAboutLeaver(line: number): boolean {
  const headings = read('docs/shared-state.md').split('\n', line)
  return headings.findLast((text) => text.startsWith('#')) === '## When an administrator leaves'
}

/** Forms a cluster, and then adds the key to its inventory. */
async function withoutState(site: Site): Promise<void> {
  await labReset(['node1'])
  site.edit({ nodes: { node1: { address: labHost('node1').address } } })
  await expectDone(site.run('up'))
  site.edit({ state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } } })
}
