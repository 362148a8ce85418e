const token = new RegExp(
  [
    /\/\/.*|\/\*[^]*?\*\//,
    /"[^"\\]*(?:\\[^][^"\\]*)*"|'[^'\\]*(?:\\[^][^'\\]*)*'/,
    // Only templates without braces or further templates in their expressions.
    /`[^`\\$]*(?:(?:\\[^]|\$(?!\{)|\$\{[^{}`]*\})[^`\\$]*)*`/,
    /[\p{ID_Continue}$]+|\S/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gu',
)

/**
 * A quick scan of valid source, without a parser. Returns false only if no object has a key twice. Returns true for
 * syntax that the scan cannot follow, such as a regular expression.
 */
export function mayRepeatKeys(source: string): boolean {
  try {
    return scan(source)
  } catch {
    // A string with millions of escapes overflows the stack of the regular expression.
    return true
  }
}

function scan(source: string): boolean {
  /** For each open brace its keys so far, and undefined for each other bracket. */
  const open: (Set<string> | undefined)[] = []
  /** The keys of the object, if the next token begins one of its entries. */
  let keys: Set<string> | undefined
  for (const [text] of source.matchAll(token)) {
    if (/^\/[/*]/.test(text)) continue
    if (['/', '`', '\\'].includes(text)) return true
    if (keys !== undefined && /^[\p{ID_Continue}$"']/u.test(text)) {
      const key = /^["']/.test(text) ? text.slice(1, -1) : String(/^\d/.test(text) ? Number(text) : text)
      if (keys.has(key) || key.includes('\\')) return true
      keys.add(key)
    }
    if (['{', '[', '('].includes(text)) open.push(text === '{' ? new Set() : undefined)
    if (['}', ']', ')'].includes(text)) open.pop()
    // A computed key, as in ['name'], follows its bracket.
    if (text !== '[') keys = text === '{' || text === ',' ? open.at(-1) : undefined
  }
  return false
}
