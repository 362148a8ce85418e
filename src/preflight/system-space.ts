import { suggest } from '#base/suggest.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import type { NodeName } from '#inventory/model.ts'
import { restrictionOf } from '#observe/disk/mount-options.ts'
import type { ReachedHost } from '#observe/state.ts'

/**
 * Warns of directories beside the data that commands must write to, but cannot. The member keeps serving, so this would
 * otherwise show only when its certificates are due.
 */
export function systemSpaceProblems(name: NodeName, hostState: ReachedHost): Problem[] {
  const directories = [...(hostState.systemSpace ?? [])].filter(([, { fileSystem }]) => fileSystem !== 'ramfs')
  const full = directories.filter(
    ([path, { freeKiB, freeInodes = Infinity }]) => freeKiB < neededKiB(path) || freeInodes < neededInodes,
  )
  // A read-only directory that is still missing is an error of its own.
  const readOnly = directories.filter(
    ([path]) => (path === '/run' || hostState.files.has(path)) && restrictionOf(path, hostState) === 'ro',
  )
  const warning = (affected: typeof directories, code: string, how: string, next: (paths: string[]) => string) => {
    const paths = affected.map(([path]) => path)
    const message = `the file system of ${paths.join(' and ')} is ${how}, so changes of this host can fail, including the renewal of certificates`
    return paths.length === 0 ? [] : [warningOn(name, { code, message, next: next(paths) })]
  }
  if (readOnly.length > 0)
    return warning(readOnly, 'disk-read-only', 'read-only', () => 'mount it read-write; dmesg shows a disk that fails')
  return warning(
    full,
    'disk-full',
    'nearly or completely full',
    (paths) =>
      `free space or inodes there; to see both: ${suggest`exec --on ${name} -- df -h --output=target,avail,iavail ${paths}`}`,
  )
}

/** systemd refuses to reload its units with less than 16 MiB in /run. Certificates and records need little. */
function neededKiB(path: string): number {
  return path === '/run' ? 16 * 1024 : 1024
}

const neededInodes = 20
