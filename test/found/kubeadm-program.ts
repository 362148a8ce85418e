import { existsSync, readFileSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'

import { cache } from '../lab/folders.ts'
import { mustRun } from '../lab/process.ts'
import { architecture } from '../lab/releases/versions.ts'

export const version = '1.34.3'

/**
 * Builds kubeadm from the Go module of Kubernetes, which takes several minutes the first time. Returns its path in the lab's cache.
 */
export async function kubeadmProgram(): Promise<string> {
  const directory = join(cache, 'kubeadm', version)
  const program = join(directory, 'kubeadm')
  if (existsSync(program)) return program
  await mkdir(join(cache, 'kubeadm'), { recursive: true })
  const folder = await mkdtemp(join(cache, 'kubeadm', '.build-'))
  try {
    await build(folder)
    await mkdir(directory, { recursive: true })
    await rename(join(folder, 'kubeadm'), program)
    return program
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

async function build(folder: string): Promise<void> {
  const env = { CGO_ENABLED: '0', GOOS: 'linux', GOARCH: architecture, GOFLAGS: '-mod=mod', GOWORK: 'off' }
  const go = async (...args: string[]): Promise<string> =>
    mustRun('go', args, { cwd: folder, env, timeoutMs: 1_800_000 })
  const kubernetes = `k8s.io/kubernetes@v${version}`
  await go('mod', 'init', 'etcd-deploy-lab/kubeadm')
  const { GoMod } = JSON.parse(await go('mod', 'download', '-json', kubernetes)) as { GoMod: string }
  // Kubernetes replaces these modules by directories that its own module does not contain. They are published as v0.x.
  const staged = readFileSync(GoMod, 'utf8').matchAll(/^\s(k8s\.io\/\S+) => \.\/staging/gm)
  const replaced = [...staged].map(([, name]) => `-replace=${name}=${name}@${version.replace(/^1/, 'v0')}`)
  await go('mod', 'edit', `-require=${kubernetes}`, ...replaced)
  const [major, minor] = version.split('.')
  const stamp = Object.entries({ gitVersion: `v${version}`, gitMajor: major, gitMinor: minor })
    .map(([name, value]) => `-X k8s.io/component-base/version.${name}=${value}`)
    .join(' ')
  await go('build', '-trimpath', `-ldflags=-s -w ${stamp}`, '-o', 'kubeadm', 'k8s.io/kubernetes/cmd/kubeadm')
}
