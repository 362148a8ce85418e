import leven from 'leven'

/** Returns the candidate that is most similar to a mistyped word, or undefined if none is similar enough. */
export function nearest(
  word: string,
  candidates: Iterable<string>,
  maxEdits = Math.max(2, Math.floor(word.length / 3)),
): string | undefined {
  const typed = word.toLowerCase()
  let best: string | undefined
  let bestDistance = maxEdits + 1
  for (const candidate of candidates) {
    const distance = mistakesBetween(typed, candidate.toLowerCase())
    if (distance < bestDistance && distance < candidate.length) {
      best = candidate
      bestDistance = distance
    }
  }
  return best
}

/** leven counts two swapped letters, as in `paln`, as two edits, but they are one mistake. */
function mistakesBetween(a: string, b: string): number {
  const edits = leven(a, b)
  return edits === 2 && sortedLetters(a) === sortedLetters(b) ? 1 : edits
}

function sortedLetters(word: string): string {
  return word.split('').toSorted().join('')
}
