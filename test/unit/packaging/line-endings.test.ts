import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

import { expect, test } from 'vitest'

import { refuseCarriageReturns } from '../../../packaging/line-endings.ts'

test.each(['src/host/shell/durable.sh', 'bin/askpass.sh', 'bin/etcd-deploy.js', 'packaging/launcher.sh'])(
  'the build refuses CRLF in %s',
  (script) => {
    const repository = mkdtempSync(join(tmpdir(), 'clone-'))
    const file = join(repository, script)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, 'true\n')
    expect(() => refuseCarriageReturns(repository)).not.toThrow()
    writeFileSync(file, 'true\r\n')
    expect(() => refuseCarriageReturns(repository)).toThrow(`${script} has Windows line endings`)
  },
)
