/** Whether a path on a host is this absolute directory, or lies below it. */
export function isWithin(path: string, directory: string): boolean {
  return directory.startsWith('/') && `${path}/`.startsWith(`${directory.replace(/\/+$/, '')}/`)
}
