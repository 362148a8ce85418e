import { copyFileSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect } from 'vitest'

import { root } from '../../docs/pages.ts'
import type { Ran } from '../../lab/process.ts'
import type { Followed } from './follow.ts'
import { typeLine, type Reader } from './reader.ts'

export const tutorialPage = 'docs/tutorial.md'

const readShop = 'etcd-deploy exec --on node2 --sudo -- etcdctl get /shop/ --prefix'

export function tutorial({ folder }: { folder: string }): Record<typeof tutorialPage, Followed> {
  return {
    [tutorialPage]: {
      steps: {
        'npm run demo': { after: healthy },
        'etcd-deploy status': [{ after: healthy }, { code: 1 }, { after: healthy }],
        'etcd-deploy plan': {
          before: () => {
            const file = join(folder, 'inventory.ts')
            writeFileSync(file, readFileSync(file, 'utf8').replace("'2GiB'", "'4GiB'"))
          },
          after: ({ stdout }) => expect(stdout).toContain(`ETCD_QUOTA_BACKEND_BYTES=${4 * 2 ** 30}`),
        },
        'etcd-deploy up': [
          {},
          { after: ({ stdout, stderr }) => expect(stdout + stderr).toContain('Nothing to change') },
          { code: 3, shows: { name: 'refused-up', keep: /^✖ node2/ } },
        ],
        [readShop]: { after: hasFruit },
        'etcd-deploy keys log /shop/': { shows: { name: 'tutorial-log', keep: /^(revision|REVISION|\d)/ } },
        'etcd-deploy keys diff /shop/ --revision 3': { code: 4 },
        'etcd-deploy keys restore /shop/ --revision 3': {
          shows: { name: 'tutorial-restore', answers: ['y'], keep: /^(restore to|Write |· )/ },
        },
        'etcd-deploy keys get /shop/pears': { after: ({ stdout }) => expect(stdout).toBe('5') },
        'npm run demo -- --down': { untried: 'other tests need the lab' },
      },
    },
  }
}

/** A user in a directory of links to this clone, so that the files of the tutorial stay out of it. */
export function readerOfClone(folder: string): Pick<Reader, 'type'> {
  for (const name of ['bin', 'dist', 'node_modules', 'package.json', 'test'])
    symlinkSync(join(root, name), join(folder, name))
  copyFileSync(join(root, 'inventory.example.ts'), join(folder, 'inventory.example.ts'))
  // Each line gets a new shell.
  const aliases: string[] = []
  return {
    type: (line, answers) => {
      const script = [...aliases, line].join('\n')
      if (line.startsWith('alias ')) aliases.push(line)
      return typeLine(script, { cwd: folder, env: {} }, answers)
    },
  }
}

function healthy({ stdout }: Ran): void {
  expect(stdout).toMatch(/3 members, all healthy/)
}

function hasFruit({ stdout }: Ran): void {
  expect(stdout).toMatch(/apples\n.*3\n.*pears\n.*5\n/)
}
