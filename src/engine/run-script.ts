import type { Host, RunOptions, Script } from '#host/host.ts'

export interface ScriptResult {
  /** -1 if the script did not run. */
  code: number
  stdout: string
  stderr: string
}

/** Runs a single script. As with `Host.run`, a failed script is a result. */
export async function runScript(host: Host, script: Script, options: RunOptions): Promise<ScriptResult> {
  const changes = options.fence !== undefined || script.files !== undefined
  const { blocks, stderr } = await host.run([changes ? { changes, ...script } : script], options)
  const { code, stdout } = blocks[0] ?? { code: -1, stdout: '' }
  return { code, stdout, stderr }
}
