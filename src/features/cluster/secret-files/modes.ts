import { accessSync, chmodSync, constants, statSync } from 'node:fs'
import { dirname } from 'node:path'

import { quoteIfNeeded } from '#base/quote.ts'
import type { StatusWarning } from '#session/status-section.ts'

export interface FileAccess {
  mode: number
  /** A runner or Kubernetes provides the file, and decides who can read it. */
  isMounted: boolean
  /** At or below the directory of the inventory. */
  isBesideInventory: boolean
  /** Its group is the one that every new file of this user gets, so nobody has chosen it. */
  hasDefaultGroup: boolean
  /** Other users may enter all directories above it. */
  isReachable: boolean
}

/**
 * Makes a secret file beside the inventory unreadable for other users. For a file elsewhere it only warns, as another
 * program may need that access.
 */
export function closeToOthers(path: string, isBesideInventory: boolean): StatusWarning[] {
  const access = readAccess(path, isBesideInventory)
  const excess = excessBits(access)
  if (excess === 0) return []
  const message = `other users could read ${path} (mode ${access.mode.toString(8)})`
  if (isBesideInventory && trySetMode(path, access.mode & ~excess))
    return [{ host: undefined, message: `${message}; now they cannot`, next: [], severity: 'note' }]
  const next = [
    isBesideInventory
      ? 'move it to another disk: this file system cannot keep a file private, like a Windows drive in WSL'
      : `chmod ${excess === 0o007 ? 'o' : 'go'}-rwx ${quoteIfNeeded(path)}`,
  ]
  return [
    { code: 'secret-exposed', host: undefined, message: message.replace('could', 'can'), next, severity: 'attention' },
  ]
}

/** The bits of the mode that open a secret to users for whom it is not meant. */
export function excessBits({ mode, isMounted, isBesideInventory, hasDefaultGroup, isReachable }: FileAccess): number {
  // Beside the inventory, a private parent directory does not count as a protection, as a copy of it loses its mode.
  if (isMounted || !(isBesideInventory || isReachable)) return 0
  // If everybody can read it, close it to others, and also to the group unless somebody has chosen that group.
  if ((mode & 0o004) !== 0) return hasDefaultGroup ? 0o077 : 0o007
  // If only the group can read it, close it just beside the inventory, and again only for the default group.
  return (mode & 0o040) !== 0 && hasDefaultGroup && isBesideInventory ? 0o077 : 0
}

/** Guesses whether a CI runner, Docker or Kubernetes provides the file, so that the user does not control its mode. */
export function isProvidedByPlatform(path: string, isBesideInventory: boolean): boolean {
  const { uid, mode } = statSync(path)
  // Kubernetes keeps the files of a volume in a directory such as `..2026_01_05_12_00_00.123`.
  if (uid !== process.geteuid?.() || /^\/run\/|\/\.\.\d/.test(path) || isOnReadOnlyDisk(path)) return true
  // Also count GitLab's file variables, which lie beside the clone and are readable for all, and Docker's secrets,
  // which have the mode 444.
  return !isBesideInventory && (Boolean(process.env['GITLAB_CI']) || (mode & 0o200) === 0)
}

function readAccess(path: string, isBesideInventory: boolean): FileAccess {
  const { mode, gid } = statSync(path)
  return {
    mode: mode & 0o777,
    isMounted: isProvidedByPlatform(path, isBesideInventory),
    isBesideInventory,
    hasDefaultGroup: gid === process.getegid?.(),
    isReachable: isOpenToAll(dirname(path)),
  }
}

function isOpenToAll(folder: string): boolean {
  return (statSync(folder).mode & 0o001) !== 0 && (dirname(folder) === folder || isOpenToAll(dirname(folder)))
}

/** Tests the directory too, because a file without write permission may fail with EACCES instead of EROFS. */
function isOnReadOnlyDisk(path: string): boolean {
  return [path, dirname(path)].some((each) => {
    try {
      accessSync(each, constants.W_OK)
      return false
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'EROFS'
    }
  })
}

/** Returns whether the file has the mode afterwards. Some file systems accept a mode, but ignore it. */
function trySetMode(path: string, mode: number): boolean {
  try {
    chmodSync(path, mode)
    return (statSync(path).mode & 0o777) === mode
  } catch {
    return false
  }
}
