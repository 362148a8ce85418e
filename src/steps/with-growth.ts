import type { Script } from '#host/host.ts'

/** As in `report_growth` of prelude.sh. */
const leastBytes = 16 * 2 ** 20

/** Lets a script that adds about `bytes` to a file or directory report its progress and the remaining time. */
export function withGrowth(script: Script, path: string, bytes: number | undefined): Script {
  if (bytes === undefined || bytes < leastBytes) return script
  return {
    ...script,
    text: `report_growth "$1" "$2"; shift 2\n${script.text}`,
    args: [String(Math.ceil(bytes)), path, ...(script.args ?? [])],
  }
}
