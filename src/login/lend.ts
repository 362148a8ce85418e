import { randomBytes } from 'node:crypto'

import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { bytesContent } from '#desired/file.ts'
import { runScript } from '#engine/run-script.ts'
import type { Host } from '#host/host.ts'

/** Secrets that are lent to a host: the host keeps them only as long as the controller is connected. */
export interface Loan {
  folder: string
  /** By their paths in `folder`. */
  files: ReadonlyMap<string, Uint8Array>
  /** The text of `etcdctl-as-root` in `folder`. */
  program?: string
}

export function newLoanFolder(): string {
  return `/run/etcd-deploy-loan.${randomBytes(8).toString('hex')}`
}

export async function lend(host: Host, loan: Loan, options: { what: string; signal: AbortSignal }): Promise<void> {
  const rights = { mode: 0o600, owner: 'root', group: 'root' }
  const files = [...loan.files].map(([path, bytes]) => ({ path, ...rights, content: bytesContent(bytes) }))
  const script = { text: lendScript, args: [loan.folder, loan.program ?? ''], files }
  const { code, stderr } = await runScript(host, script, { ...options, timeoutMs: 30_000 })
  if (code === 0) return
  throw new DeployError({
    host: host.name,
    message: `could not ${options.what}`,
    tried: `write ${loan.folder}`,
    answered: stderr.trim(),
    next: 'check that /run and /var/lib are writable and have space, then run the same command again',
  })
}

const lendScript = shellFile(import.meta.url, './lend.sh')
