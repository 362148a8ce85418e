import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { describe, expect, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

const readAhead = shellFile(import.meta.url, '../../../../src/observe/disk/read-ahead.sh')

describe.skipIf(!existsSync('/proc/self/io'))('read_ahead', () => {
  test.for([
    ['all of a file that fits', 'db', 'MemAvailable:    1048576 kB', 8],
    ['at most half of the available memory', 'db', 'MemFree: 1048576 kB\nMemAvailable:   6144 kB', 3],
    ['nothing if the memory is unknown', 'db', 'MemFree: 1048576 kB', 0],
    ['nothing of a missing file, without failing', 'missing', 'MemAvailable: 1048576 kB', 0],
  ] as const)('reads %s', async ([, name, meminfo, mebibytes], { onTestFinished }) => {
    const folder = await temporaryFolder(onTestFinished)
    writeFileSync(join(folder, 'db'), Buffer.alloc(8 * 2 ** 20))
    writeFileSync(join(folder, 'meminfo'), `${meminfo}\n`)
    // Linux adds what a process has read to the count of its parent.
    const text = `${readAhead.replace('/proc/meminfo', '"$folder/meminfo"')}
      count() { read -r _ bytes </proc/self/io; }
      folder=$1; count; before=$bytes
      read_ahead "$folder/$2"
      count; echo $(((bytes - before) / 1048576))`
    expect(await runHere({ text, args: [folder, name] })).toMatchObject({ code: 0, stdout: `${mebibytes}\n` })
  })
})
