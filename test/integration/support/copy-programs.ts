import { existsSync } from 'node:fs'
import { join } from 'node:path'

import { docker } from '../../lab/docker.ts'
import { cache } from '../../lab/folders.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { mustRun, run } from '../../lab/process.ts'
import { unpackedPackages } from '../../lab/releases/unpacked.ts'
import { architecture } from '../../lab/releases/versions.ts'

/** Programs that copy files, and an S3 server; or the reason why they are not available. */
export async function copyPrograms(): Promise<{ folder: string; minio: string } | { reason: string }> {
  const unpacked = await copyPackages()
  if ('reason' in unpacked) return unpacked
  const installed = join(cache, 'minio')
  const minio = join(installed, 'bin/minio')
  if (existsSync(minio)) return { ...unpacked, minio }
  const made = await run('micromamba', ['create', '-y', '-p', installed, '-c', 'conda-forge', 'minio-server'])
  return made.code === 0 ? { ...unpacked, minio } : { reason: `the S3 server minio: ${made.stderr.trim()}` }
}

/** The directory with the files of the programs that copy. */
export function copyPackages(): Promise<{ folder: string } | { reason: string }> {
  const names = [...programs, ...python].map((name) => `${name}:${architecture}`)
  return unpackedPackages('copy-programs', names)
}

const programs = ['rclone', 'restic', 'rsync', 'age', 'libpopt0', 'libxxhash0']
/** For rrsync, which limits what an SSH key may do. */
const python = ['python3-minimal', 'python3.11-minimal', 'libpython3.11-minimal', 'libpython3.11-stdlib', 'libexpat1']

/** The hosts of the lab cannot install packages, so this copies their files. */
export async function installOn(host: NodeName, folder: string): Promise<void> {
  await mustRun('docker', ['cp', `${folder}/usr/.`, `${labHost(host).container}:/usr`])
  await hostOutput(host, 'ldconfig')
}

/** Starts an S3 server on this host, with one bucket and one user. */
export async function startS3(host: NodeName, minio: string, user: { id: string; secret: string }): Promise<string> {
  const { code, stderr } = await docker(['cp', minio, `${labHost(host).container}:/usr/local/bin/minio`])
  if (code !== 0) throw new Error(stderr)
  // A directory in its data is a bucket.
  await hostOutput(
    host,
    `mkdir -p /srv/s3/etcd
     systemd-run --unit=s3 -E MINIO_ROOT_USER=${user.id} -E MINIO_ROOT_PASSWORD=${user.secret} -E MINIO_BROWSER=off -E MINIO_UPDATE=off -E HOME=/root minio server /srv/s3 --address :9000
     for try in $(seq 150); do if ss -ltn | grep -q :9000; then exit 0; fi; sleep 0.2; done; journalctl -u s3 >&2; exit 1`,
  )
  return `http://${labHost(host).address}:9000`
}
