import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import type { NodeName } from '../../lab/lab.ts'
import type { Site } from '../support/site.ts'

/** Writes a user's playbook that restarts this member with systemctl, and returns its path. */
export function restartingPlaybook({ folder }: Site, host: NodeName): string {
  const file = join(folder, 'bounce.ts')
  writeFileSync(file, textFor(host))
  return file
}

function textFor(host: NodeName): string {
  return `import { definePlaybook } from 'etcd-deploy'
const change = { host: '${host}', takesDown: '${host}', what: 'bounce', why: 'a test', timeoutMs: 60_000 }
const script = { text: 'systemctl restart etcd' }
const steps = [{ name: 'bounce', next: () => [{ ...change, script, predict: (observed) => observed }] }]
export default definePlaybook({ name: 'bounce', about: 'hosts', stages: [{ name: 'bounced', steps, reached: () => false }] })
`
}
