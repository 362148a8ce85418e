const commentOrText = /\/\/.*|\/\*[^]*?\*\/|(['"`])(?:\\.|(?!\1)[^\\])*\1/g
const shift = /(?<![\w.])(\d[\d_]*(?:\s*\*\s*\d[\d_]*)*)\s*<<\s*(\d+)\b/g

/** Warns of sizes such as `8<<30`, which are usual in Go. JavaScript keeps only 32 bits of the result. */
export function overflowingShifts(source: string): string[] {
  if (!source.includes('<<')) return []
  return [...source.replaceAll(commentOrText, ' ').matchAll(shift)].flatMap(([text, factors = '', bits]) => {
    const amount = factors.split('*').reduce((product, factor) => product * Number(factor.replaceAll('_', '')), 1)
    const result = amount << Number(bits)
    if (result === amount * 2 ** Number(bits)) return []
    return [`${text.replaceAll(/\s+/g, ' ')} overflows to ${result} in JavaScript: write a size such as '8GiB'`]
  })
}
