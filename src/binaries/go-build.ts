import { execFile } from 'node:child_process'
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'

import { DeployError, exitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { binaryNames, type BinaryName } from './cache.ts'
import type { Release } from './release.ts'

const modules: Record<BinaryName, string> = {
  etcd: 'go.etcd.io/etcd/server/v3',
  etcdctl: 'go.etcd.io/etcd/etcdctl/v3',
  etcdutl: 'go.etcd.io/etcd/etcdutl/v3',
}

const otherSource = `or set \`binaries\` to another source: see ${manual('docs/air-gapped.md')}`
const timeoutMinutes = 30

/** Builds static, stripped binaries of etcd 3.5 or later from the Go module proxy, and returns their paths. */
export async function goBuild(release: Release, folder: string, signal?: AbortSignal): Promise<string[]> {
  const module = join(folder, 'module')
  await mkdir(module)
  const go = (...args: string[]): Promise<string> => runGo(args, release, module, signal)
  refuseUnverified(await go('env', 'GOSUMDB'))
  // `go install` rejects etcd's modules because of their `replace` lines, so an empty module requires them.
  await go('mod', 'init', 'etcd-deploy/etcd')
  await go('get', ...binaryNames.map((name) => `${modules[name]}@v${release.version}`))
  for (const name of binaryNames) await go('build', '-trimpath', '-ldflags=-s -w', '-o', `../${name}`, modules[name])
  await rm(module, { recursive: true })
  return binaryNames.map((name) => join(folder, name))
}

function refuseUnverified(database: string): void {
  if (database.trim() !== 'off') return
  throw new DeployError({
    message: "etcd's source cannot be verified, because Go's checksum database is turned off",
    tried: 'go env GOSUMDB',
    answered: 'off',
    next: ['run the command with GOSUMDB=sum.golang.org: Go asks your proxy for the checksums first', otherSource],
    exitCode: exitCode.usage,
  })
}

function runGo(args: string[], { version, arch }: Release, cwd: string, signal?: AbortSignal): Promise<string> {
  const env = {
    ...process.env,
    CGO_ENABLED: '0',
    GOOS: 'linux',
    GOARCH: arch,
    // The hosts may have older processors than the controller.
    GOAMD64: 'v1',
    GOARM64: 'v8.0',
    GO111MODULE: 'on',
    GOFLAGS: '-mod=mod -buildvcs=false',
    GOWORK: 'off',
    // No module is exempt from the check. With an empty value, Go would use GOPRIVATE.
    GONOSUMDB: 'none',
  }
  return new Promise((resolve, reject) => {
    execFile('go', args, { cwd, env, signal, timeout: timeoutMinutes * 60_000 }, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout)
      if (signal?.aborted === true) return reject(signal.reason)
      const isMissing = error.code === 'ENOENT'
      const lines = stderr.split('\n').filter((line) => line !== '' && !line.startsWith('go: downloading '))
      reject(
        new DeployError({
          message: `etcd ${version} cannot be built for ${arch}${isMissing ? ': the controller has no Go' : ''}`,
          tried: `go ${args.join(' ')}`,
          answered: error.killed
            ? `no result after ${timeoutMinutes} minutes`
            : lines.slice(-12).join('\n') || error.message,
          next: [
            isMissing
              ? 'install Go from https://go.dev/dl, and add its directory bin to PATH'
              : 'check that this release exists, that Go is new enough for it, and the proxy: go env GOVERSION GOPROXY',
            otherSource,
          ],
        }),
      )
    })
  })
}
