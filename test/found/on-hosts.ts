import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { hostOutput, labHost, onHost, type NodeName } from '../lab/lab.ts'
import { mustRun } from '../lab/process.ts'
import { oneRelease } from '../lab/releases/prepare.ts'

/** Writes text files. Each replaces what had its path, also a link. */
export async function writeFiles(host: NodeName, files: Record<string, string>, mode = '644'): Promise<void> {
  const end = 'END-OF-FILE'
  const script = Object.entries(files).map(([path, text]) => {
    const made = join(dirname(path), '.new')
    const lines = text.endsWith('\n') ? text : `${text}\n`
    return `mkdir -p ${dirname(path)}; cat >${made} <<'${end}'\n${lines}${end}\nchmod ${mode} ${made}; mv -fT ${made} ${path}`
  })
  await hostOutput(host, 'sh -e', script.join('\n'))
}

/** Copies text files, such as certificates. `files` maps paths on the host to paths on the controller. */
export async function copyFiles(host: NodeName, files: Record<string, string>, mode?: string): Promise<void> {
  const texts = Object.entries(files).map(([path, from]) => [path, readFileSync(from, 'utf8')])
  await writeFiles(host, Object.fromEntries(texts), mode)
}

/** Installs the programs of this etcd release, without the documentation that official tarballs contain. */
export async function installRelease(host: NodeName, version: string, folder: string): Promise<void> {
  const { tarball } = await oneRelease(version)
  const copy = '/var/tmp/etcd.tar.gz'
  await mustRun('docker', ['cp', tarball, `${labHost(host).container}:${copy}`])
  const unpack = `tar -C ${folder} --strip-components=1 --no-same-owner --wildcards -xzf ${copy} '*/etcd' '*/etcd?tl'`
  await hostOutput(host, `mkdir -p ${folder} && ${unpack} && rm ${copy}`)
}

/** Does not wait for the unit, because a member of a new cluster only starts when the others do. */
export async function startUnit(host: NodeName, name: string): Promise<void> {
  await hostOutput(host, `systemctl daemon-reload && systemctl enable ${name} && systemctl start --no-block ${name}`)
}

/** Returns what a command prints, also if it fails. */
export async function printed(host: NodeName, command: string): Promise<string> {
  const { stdout, stderr } = await onHost(host, command)
  return stdout + stderr
}
