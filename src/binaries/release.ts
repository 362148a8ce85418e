import { createHash } from 'node:crypto'

import { DeployError, exitCode } from '#base/errors.ts'
import type { Architecture, BinarySource } from '#inventory/model.ts'

/** A server that has the tarballs of etcd's releases. */
export type ReleaseSource = Extract<BinarySource, { kind: 'official' | 'mirror' }>

/** A source that needs the network, unless the cache has the release. The kind `source` is a build with Go. */
export type RemoteSource = ReleaseSource | { kind: 'source' }

export interface Release {
  version: string
  arch: Architecture
}

export const officialUrl = 'https://github.com/etcd-io/etcd/releases/download/v{version}/{file}'

export function tarballName({ version, arch }: Release): string {
  return `etcd-v${version}-linux-${arch}.tar.gz`
}

/** Returns the URLs of the tarball and its checksums. `sums` is not set if the URL of the mirror has no `{file}`. */
export function releaseUrls(source: ReleaseSource, release: Release): { tarball: string; sums?: string } {
  const template = source.kind === 'official' ? officialUrl : source.url
  const tarball = fill(template, release, tarballName(release))
  if (template.includes('{file}')) return { tarball, sums: fill(template, release, 'SHA256SUMS') }
  if (source.sha256 !== undefined) return { tarball }
  throw new DeployError({
    message: 'the URL of the mirror has no {file}, so SHA256SUMS cannot be found',
    tried: template,
    next: 'Add {file} to the URL of the mirror, or set `sha256` to the checksum of the tarball.',
    exitCode: exitCode.usage,
  })
}

/** Returns the name of the cache entry. Each mirror has its own entries. */
export function releaseKey(source: RemoteSource, { version, arch }: Release): string {
  const origin = source.kind === 'mirror' ? `mirror-${shortHash(source.url)}` : source.kind
  return `${version}-${arch}-${origin}`
}

export function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 12)
}

function fill(template: string, { version, arch }: Release, file: string): string {
  return template.replaceAll('{version}', version).replaceAll('{arch}', arch).replaceAll('{file}', file)
}
