/** The absolute paths in the words of `copyWith`. For a path with `{name}`, its directory. */
export function copyPaths(words: readonly string[]): string[] {
  return words.flatMap((word) => {
    // A word may begin with an option, as in `--target=/mnt/backups`.
    const [, fullPath, directory] = /^(?:[\w-]+=)?(?:(\/[\w./+@-]*)$|(\/[\w./+@-]*)\/[^/]*\{name\})/.exec(word) ?? []
    return fullPath ?? directory ?? []
  })
}
