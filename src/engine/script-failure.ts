import type { ErrorFacts } from '#base/errors.ts'

/** Describes a failure whose cause only the host's message shows, such as a full disk or a read-only file system. */
export function scriptFailure(
  host: string,
  what: string,
  { code, stderr }: { code: number; stderr: string },
): ErrorFacts {
  return {
    message: `could not ${what}`,
    host,
    tried: what,
    answered: stderr.trim() || `exit status ${code}`,
    next: 'fix the error above on the host, then run the same command again to resume',
  }
}
