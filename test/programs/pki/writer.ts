import fs, { promises } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

/** Issues several certificates, and is killed just before its n-th write of any kind. */
const [dir = '', killAt = '0'] = process.argv.slice(2)
let writes = 0
for (const name of ['mkdir', 'writeFile'] as const) {
  promises[name] = fatal(promises[name] as never) as never
}
for (const name of ['fsyncSync', 'renameSync'] as const) fs[name] = fatal(fs[name] as never) as never
syncBuiltinESMExports()

const { openPki } = await import('#pki/open.ts')
const { leafRequest } = await import('../../unit/pki/samples.ts')
const store = await openPki(dir, 'prod')
await store?.issue([leafRequest(), leafRequest({ kind: 'peer' })].map((leaf) => ({ ...leaf, name: 'node1' })))

function fatal<A extends unknown[], R>(call: (...args: A) => R): (...args: A) => R {
  return (...args) => {
    writes += 1
    if (writes === Number(killAt)) process.kill(process.pid, 'SIGKILL')
    return call(...args)
  }
}
