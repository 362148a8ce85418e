import { expect, test } from 'vitest'
import { root } from '../../docs/pages.ts'
import { labNumber } from '../../lab/hosts.ts'
import { labReset } from '../../lab/lab.ts'
import { run } from '../../lab/process.ts'

// inventory.example.ts names the hosts of the first lab.
test.runIf(labNumber === 1)('npm run demo creates a healthy cluster', async () => {
  await labReset(['node1', 'node2', 'node3'])
  const { code, stdout, stderr } = await run('npm', ['run', 'demo'], { cwd: root, timeoutMs: 170_000 })
  expect(code, stdout + stderr).toBe(0)
  expect(stdout).toMatch(/3 members, all healthy/)
})
