/**
 * Shortens a key to its first two parts, or for Kubernetes to its resource. This is stricter than in `space --keys`,
 * because people publish the result: it never has the last part of a key, and ends before a part that looks like an ID.
 */
export function prefixOf(key: string): string {
  const resource =
    /^\/registry\/(?:[a-z\d-]{1,30}\.[a-z\d.-]{1,35}\/)?(?:services\/(?=endpoints\/))?[a-z]{1,40}\//.exec(key)
  if (resource !== null) return resource[0]
  const [, root = '', ...parts] = /^(\/?)([^/:]*[/:])?([^/:]*[/:])?/.exec(key) ?? []
  const end = parts.findIndex(
    (part: string | undefined) => !/^[A-Za-z_][a-z_.-]{0,23}(?:\d\d?[a-z]?)?[/:]$/.test(part ?? ''),
  )
  return root + parts.slice(0, end === -1 ? undefined : end).join('')
}
