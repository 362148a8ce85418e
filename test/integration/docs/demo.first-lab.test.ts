import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { onTestFinished, test } from 'vitest'

import { labNumber } from '../../lab/hosts.ts'
import { labReset } from '../../lab/lab.ts'
import { follow } from './follow.ts'
import { readerOfClone, tutorial, tutorialPage } from './tutorial.ts'

// inventory.example.ts names the hosts of the first lab.
test.runIf(labNumber === 1)('the demo and each command of the tutorial work', { timeout: 600_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-tutorial-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  await labReset(['node1', 'node2', 'node3'])
  await follow(tutorialPage, readerOfClone(folder), tutorial({ folder })[tutorialPage])
})
