import { hash } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { resolve } from 'node:path'

import type { Download, SavedSnapshot } from '#snapshots/download.ts'
import { sealed } from '../../unit/etcd/bbolt-file.ts'
import { fileOf } from '../model/database-file.ts'
import { currentScene } from '../run-command.ts'

/** Saves the member's store without a transfer, as the model has no file of the size that a full member reports. */
export function download({ file, node }: Download): Promise<SavedSnapshot> {
  const { data } = currentScene().world.machines.find((each) => each.node === node.name && each.process?.isReady) ?? {}
  if (data === undefined) throw new Error(`${node.name} has no member that could save a snapshot`)
  const bytes = sealed(fileOf(data))
  writeFileSync(file, bytes)
  const facts = { revision: data.store.revision, sizeBytes: bytes.length, sha256: hash('sha256', bytes) }
  return Promise.resolve({ file: resolve(file), member: node.name, ...facts })
}
