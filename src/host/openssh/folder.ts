import { mkdtemp, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import type { SshTarget } from '#inventory/model.ts'
import { sshConfiguration, overMaster } from './options.ts'

/** The private directory of one ControlMaster connection. The process that holds the connection removes it. */
export interface MasterFolder {
  path: string
  /** ssh's configuration for the connection itself. */
  config: string
  /** ssh's configuration for sessions over this connection. */
  sessionConfig: string
  socket: string
  /** The file for ssh's own messages. */
  log: string
}

export async function masterFolder(requested: SshTarget, person: 'present' | 'absent'): Promise<MasterFolder> {
  const path = await mkdtemp(join(socketsFit(tmpdir()) ? tmpdir() : '/tmp', 'etcd-deploy-'))
  const inDirectory = (name: string): string => join(path, name)
  const folder = {
    path,
    config: inDirectory('config'),
    sessionConfig: inDirectory('over'),
    socket: inDirectory('m'),
    log: inDirectory('log'),
  }
  await Promise.all([
    writeFile(folder.config, sshConfiguration(requested, person), { mode: 0o600 }),
    writeFile(folder.sessionConfig, overMaster(folder.socket), { mode: 0o600 }),
  ])
  return folder
}

/** A socket's path has at most 104 bytes (on Linux 108). ssh first creates it with a name that is 17 bytes longer. */
function socketsFit(folder: string): boolean {
  return Buffer.byteLength(folder) + '/etcd-deploy-XXXXXX/m'.length + 17 < 104
}
