import { isSince } from './flags.ts'

/** These releases check the permissions of more calls (CVE-2026-33413). A compaction then needs the role root. */
export const morePermissionChecksSince = ['3.4.42', '3.5.28', '3.6.9']

/** Later releases let every user call Status again. 3.4 has no such release. */
export const statusOpenSince = ['3.5.32', '3.6.12']

export function statusNeedsRoot(version: string): boolean {
  return isSince(['3.4.42', '3.5.28', '3.6.0'], version) && !isSince(statusOpenSince, version)
}
