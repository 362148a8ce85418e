import { DeployError } from '#base/errors.ts'

export interface FailedQuery {
  /** The section of probe/host.sh whose query has failed. */
  section: string
  error: string
}

/** Parses what probe/host.sh has written to stderr. A line `@ SECTION` precedes the errors of each section. */
export function failedQueries(lines: readonly string[]): FailedQuery[] {
  let section = ''
  const failures = lines.flatMap((line) => {
    if (line.startsWith('@ ')) section = line.slice(2)
    return line.startsWith('@ ') || isHarmless(line) ? [] : [{ section, error: shown(line) }]
  })
  return failures.slice(0, 20)
}

/**
 * The reason why the output of the probe says nothing reliable about the host, if there is one. `code` is its exit
 * status, and `lines` returns one section.
 */
export function probeFailure(code: number, lines: (section: string) => string[]): DeployError | undefined {
  const [init, ...answer] = lines('systemd-silent').map((line) => shown(line.replace(/^\./, '')))
  if (init !== undefined) return silentSystemd(init, answer)
  const failures = failedQueries(lines('errors')).filter(({ section }) => code !== 0 || essential.has(section))
  if (code === 0 && failures.length === 0) return undefined
  const errors = failures.map(({ error }) => error)
  return new DeployError({
    code: 'host-unreadable',
    message: `the host could not be read: ${(code === 0 ? errors[0] : errors.at(-1)) ?? `the probe ended with exit status ${code}`}`,
    tried: 'read the host',
    answered: errors.join('\n') || undefined,
    next: 'fix that on the host; its dmesg shows a disk that fails, and a lack of memory',
  })
}

/** If one of these sections were taken as empty, commands would conclude that data, files or addresses are missing. */
const essential: ReadonlySet<string> = new Set(['addresses', 'accounts', 'stat', 'text', 'listening'])

/**
 * The absence of a file or a process is an answer. The probe runs in the C locale, so these texts stand for ENOENT,
 * ENOTDIR, EISDIR, ESRCH and EPIPE. Shells and the dynamic loader also print warnings about programs that then work,
 * and `ip` one about a container's interface that has come or gone during its dump.
 */
function isHarmless(line: string): boolean {
  if (line.includes('error while loading shared libraries')) return false
  return /No such (file|process)|Not a directory|Is a directory|Broken pipe|\b[Ww]arning: |ld\.so: |no version information|Dump was interrupted/.test(
    line,
  )
}

/** `init` is the name of process 1. */
function silentSystemd(init: string, answer: readonly string[]): DeployError {
  return new DeployError({
    code: 'systemd-silent',
    message: `systemd does not answer: ${answer.findLast((line) => line !== '') ?? 'systemctl prints nothing'}`,
    tried: 'systemctl show',
    answered: answer.join('\n'),
    next:
      init === 'systemd'
        ? [
            'make systemd execute itself again, which leaves its services running; on the host, as root: kill -TERM 1',
            'if that does not help, reboot the host while the other members are healthy',
          ]
        : `process 1 of the host is ${init}: use a host that boots with systemd`,
  })
}

function shown(line: string): string {
  return line.slice(0, 300).replaceAll(/\p{C}/gu, '')
}
