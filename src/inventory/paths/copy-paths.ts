/** The absolute paths in the words of `copyWith`. For a path with `{name}`, its directory. */
export function copyPaths(words: readonly string[]): string[] {
  return words.flatMap((word) => {
    const [, whole, directory] = /^(?:[\w-]+=)?(?:(\/[\w./+@-]*)$|(\/[\w./+@-]*)\/[^/]*\{name\})/.exec(word) ?? []
    return whole ?? directory ?? []
  })
}
