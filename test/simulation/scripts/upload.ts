import { gunzipSync } from 'node:zlib'

import { makeDirectory, move, textOf, writeFile } from '../model/files.ts'
import { ScriptFailure, type Models } from './call.ts'

/** The scripts that copy a large snapshot to a host. An interrupted upload starts again. */
export const uploading: Models = {
  'features/recovery/on-hosts/make-upload-directory.sh': ({ machine, args: [path = ''] }) => {
    if (!machine.files.has(path)) makeDirectory(machine, path)
  },
  'transfer/begin-upload.sh': ({ machine, args: [path = ''] }) => {
    if (machine.files.has(path)) return 'complete\n'
    writeFile(machine, `${path}.part`, '')
    return 'sha256sum 0\n'
  },
  'transfer/take-piece.sh': ({ machine, input = Buffer.alloc(0), args: [path = '', , , size, packed] }) => {
    const part = `${path}.part`
    if (!machine.files.has(part)) throw new ScriptFailure(`${part} could not be written`)
    const piece = packed ? gunzipSync(withoutFrames(input)) : withoutFrames(input)
    writeFile(machine, part, textOf(machine, part) + piece.toString('latin1'))
    if (textOf(machine, part).length === Number(size)) move(machine, part, path)
  },
}

/** A frame is a line with a length, and then that many bytes. The length 0 ends them. */
function withoutFrames(input: Buffer): Buffer {
  const frames: Buffer[] = []
  for (let at = 0; ;) {
    const start = input.indexOf('\n', at) + 1
    const length = Number(input.toString('latin1', at, start))
    if (!(length > 0)) return Buffer.concat(frames)
    frames.push(input.subarray(start, (at = start + length)))
  }
}
