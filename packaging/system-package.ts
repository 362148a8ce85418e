import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'

import { mustRun } from '../test/lab/process.ts'
import { architectures, type Architecture } from './architectures.ts'

/** https://nfpm.goreleaser.com writes both formats on any system. */
const nfpm = 'github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0'

export interface Described {
  name: string
  version: string
  description: string
  license: string
}

export interface SystemPackage {
  tree: string
  architecture: Architecture
  about: Described
  /** The time of all files, in seconds since 1970. */
  time: number
}

/** Packs a directory tree as .deb or .rpm, which installs it as /usr/lib/etcd-deploy, with the command on the PATH, its completions and its man pages. */
export async function packForSystem(
  format: 'deb' | 'rpm',
  { folder, ...parts }: SystemPackage & { folder: string },
): Promise<void> {
  for (const shell of ['bash', 'zsh', 'fish']) {
    const program = join(parts.tree, 'bin/etcd-deploy.js')
    writeFileSync(`${parts.tree}.${shell}`, await mustRun(process.execPath, [program, 'completion', shell]))
  }
  const pages = join(parts.tree, 'dist/man/man1')
  mkdirSync(`${parts.tree}.man`, { recursive: true })
  for (const page of readdirSync(pages))
    writeFileSync(join(`${parts.tree}.man`, `${page}.gz`), gzipSync(readFileSync(join(pages, page))))
  // JSON is YAML.
  const file = `${parts.tree}.${format}.yaml`
  writeFileSync(file, JSON.stringify(nfpmConfig(format, parts)))
  await mustRun('go', ['run', nfpm, 'package', '--config', file, '--packager', format, '--target', folder])
}

/** Equal sources become equal packages, so nfpm must not add the time and the host of the build. */
export function nfpmConfig(format: 'deb' | 'rpm', { tree, architecture, about, time }: SystemPackage): object {
  const home = `/usr/lib/${about.name}`
  const completion = (shell: string, dst: string): object => ({
    src: `${tree}.${shell}`,
    dst: `/usr/share/${dst}`,
    file_info: { mode: 0o644 },
  })
  return {
    name: about.name,
    version: about.version,
    description: about.description,
    license: about.license,
    maintainer: `The authors of ${about.name}`,
    arch: architectures[architecture].go,
    section: 'admin',
    priority: 'optional',
    mtime: new Date(time * 1000).toISOString(),
    rpm: { buildhost: 'localhost' },
    contents: [
      { src: tree, dst: home, type: 'tree' },
      { src: `${home}/bin/${about.name}`, dst: `/usr/bin/${about.name}`, type: 'symlink' },
      { src: `${tree}.man/*.gz`, dst: '/usr/share/man/man1/', file_info: { mode: 0o644 } },
      completion('bash', 'bash-completion/completions/etcd-deploy'),
      completion('zsh', `zsh/${format === 'deb' ? 'vendor-completions' : 'site-functions'}/_etcd-deploy`),
      completion('fish', 'fish/vendor_completions.d/etcd-deploy.fish'),
    ],
    overrides: {
      deb: { depends: ['libc6 (>= 2.28)', 'libstdc++6', 'libatomic1'] },
      // Names of libraries, because distributions name the packages differently.
      rpm: { depends: ['libc.so.6(GLIBC_2.28)(64bit)', 'libstdc++.so.6()(64bit)', 'libatomic.so.1()(64bit)'] },
    },
  }
}
