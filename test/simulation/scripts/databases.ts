import { crc32, gzipSync } from 'node:zlib'

import { storedMembers } from '#etcd/snapshot/stored-members.ts'
import { entry, logFile } from '../../unit/etcd/log-file.ts'
import { fileOf, storeIn } from '../model/database-file.ts'
import { textOf } from '../model/files.ts'
import type { Data, Machine } from '../model/world.ts'
import { ScriptFailure, type Call, type Models } from './call.ts'

/** The scripts that read the file of a database. */
export const readingDatabases: Models = {
  'observe/data/find-file.sh': ({ machine, args: [known = '', inode = ''] }) => {
    const path = [known, ...(inode === '' ? [] : Object.keys(machine.renamed))].find(
      (each) => machine.files.has(each) && (inode === '' || inode === inodeOf(machine, each)),
    )
    return path && `${inodeOf(machine, path)} ${bytesAt(machine, path).length} ${path}\n`
  },
  'features/recovery/on-hosts/examine-database.sh': (call) => {
    const store = storeIn(unusedDatabase(call))
    return `${JSON.stringify({ hash: crc32(JSON.stringify(store)), revision: store.revision })}\n`
  },
  'snapshots/read-unused-database.sh': (call) =>
    call.machine.files.has(call.args[0] ?? '') ? unusedDatabase(call).toString('latin1') : '',
  'observe/data/read-ranges.sh': ({ machine, args: [path, ...numbers] }) => {
    const file = bytesAt(machine, path)
    let text = ''
    while (numbers.length > 0) {
      const [position = 0, length = 0] = numbers.splice(0, 2).map(Number)
      text += file.toString('latin1', position, position + length)
    }
    return text
  },
  // In the model, a database has all of its log.
  'features/recovery/recover/read-log.sh': ({ machine, args: [folder = ''] }) => {
    const path = folder.replace(/wal$/, 'snap/db')
    const file = bytesAt(machine, path)
    const { index } = storedMembers((at, length) => file.subarray(at, at + length), file.length)
    const log = logFile([entry(1, Number(index))], dataAt(machine, path))
    return `1 ${log.length} ${'0'.repeat(16)}-${'0'.repeat(16)}.wal\n${gzipSync(log).toString('latin1')}`
  },
  'transfer/send-piece.sh': (call) => (call.args[3] ? gzipSync(pieceOf(call)) : pieceOf(call)).toString('latin1'),
}

/** Returns the content of a database, or of any other file. */
export function bytesAt(machine: Machine, path = ''): Buffer {
  if (!machine.files.has(path)) throw new ScriptFailure(`${path}: No such file or directory`)
  const data = dataAt(machine, path) ?? builtAt(machine, path)
  return data === undefined ? Buffer.from(textOf(machine, path), 'latin1') : fileOf(data)
}

type Built = Pick<Data, 'store' | 'format'> & { founding: Record<'cluster' | 'token' | 'peerUrl', string> }

/** The result of build-data.sh, which the model keeps as JSON. */
export function builtAt(machine: Machine, path: string): Built | undefined {
  const isBuilt = path.endsWith('/prepared/snap/db') && machine.files.has(path)
  return isBuilt ? (JSON.parse(textOf(machine, path)) as Built) : undefined
}

/** Takes etcd's lock on the database in the first argument. */
function unusedDatabase({ machine, args: [path = ''] }: Call): Buffer {
  if (machine.process && dataAt(machine, path) === machine.data) throw new ScriptFailure(`a process still uses ${path}`)
  return bytesAt(machine, path)
}

function dataAt({ data, renamed }: Machine, path: string): Machine['renamed'][string] | undefined {
  return path.endsWith('/member/snap/db') ? data : renamed[path]
}

/** Like an inode, these IDs stay with a database that is renamed. */
function inodeOf(machine: Machine, path: string): string {
  const { memberId = '1', clusterId = '0' } = dataAt(machine, path) ?? {}
  return String(BigInt(`0x${memberId}`) + (BigInt(`0x${clusterId}`) >> 1n))
}

function pieceOf({ machine, args: [path, offset, length] }: Call): Buffer {
  return bytesAt(machine, path).subarray(Number(offset), Number(offset) + Number(length))
}
