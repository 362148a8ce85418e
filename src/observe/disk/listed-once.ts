/**
 * Hosts may share one directory, and then each lists the files of all. Leaves each file only with the host that has
 * written it, or with the first host if its writer does not list it. So the files of a lost host stay within reach.
 * Files with the same `key` are the same file.
 */
export function listedOnce<File>(
  listings: ReadonlyMap<string, readonly File[]>,
  identify: (file: File) => { key: string; writer: string },
): Map<string, File[]> {
  const keepers = new Map<string, string>()
  for (const [host, files] of listings)
    for (const { key, writer } of files.map(identify)) if (writer === host || !keepers.has(key)) keepers.set(key, host)
  return new Map(
    [...listings].map(([host, files]) => [host, files.filter((file) => keepers.get(identify(file).key) === host)]),
  )
}
