import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import manifest from '../../../../package.json' with { type: 'json' }
import { commandLines } from '../../../docs/command-lines.ts'
import { blocksOf, root } from '../../../docs/pages.ts'

test(
  "README's line explains the example with only the files of the package, as README shows",
  { timeout: 120_000 },
  () => {
    const folder = mkdtempSync(join(tmpdir(), 'example-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    for (const part of ['package.json', ...manifest.files.filter((name) => name !== 'dist')])
      cpSync(join(root, part), join(folder, part), { recursive: true })
    // These two steps replace `npm ci`, which needs the network.
    symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
    execFileSync(process.execPath, ['packaging/bundle.ts', join(folder, 'dist/bundle')], { cwd: root })

    const line = commandLines('README.md').find(({ text }) => text.includes('diagnose --from'))?.text ?? ''
    const env = { ...process.env, TZ: 'UTC', NO_COLOR: '1' }
    const { status, stdout, stderr } = spawnSync('sh', ['-c', line.replace('npm ci && ', '')], {
      cwd: folder,
      env,
      encoding: 'utf8',
    })
    expect(status, stderr).toBe(4)
    expect(stdout).toContain(
      blocksOf('README.md')
        .find(({ text }) => text.includes('[disk-stall'))
        ?.text.trim(),
    )
  },
)
