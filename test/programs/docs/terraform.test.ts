import { execFile } from 'node:child_process'
import { chmodSync, cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

import { expect, test } from 'vitest'

const repository = fileURLToPath(new URL('../../..', import.meta.url))

test('the TypeScript inventory takes its nodes from terraform output', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-terraform-'))
  try {
    cpSync(join(repository, 'docs/examples/terraform/inventory.ts'), join(folder, 'inventory.ts'))
    // Stands in for Terraform with the output of main.tf.
    writeFileSync(
      join(folder, 'terraform'),
      `#!/bin/sh\n[ "$*" = 'output -json etcd_nodes' ] && echo '{"a":{"address":"10.0.0.1"}}'\n`,
    )
    chmodSync(join(folder, 'terraform'), 0o755)
    const load = JSON.stringify(join(repository, 'src/inventory/load.ts'))
    const script = `const { loadInventory } = await import(${load})
      console.log((await loadInventory('inventory.ts', { connects: false })).nodes.map(({ name }) => name).join())`
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script], {
      cwd: folder,
      env: { ...process.env, PATH: `${folder}:${process.env['PATH']}` },
    })
    expect(stdout).toBe('a\n')
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
})
