import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** A shell takes a carriage return as part of a word, so such a script would fail only on the user's hosts. */
export function refuseCarriageReturns(repository: string): void {
  const scripts = globSync(['bin/*', '{src,packaging}/**/*.sh'], { cwd: repository })
  const [first, ...others] = scripts.filter((file) => readFileSync(join(repository, file)).includes('\r')).toSorted()
  if (first === undefined) return
  throw new Error(
    `${first}${others.length > 0 ? ` and ${others.length} more scripts have` : ' has'} Windows line endings (CRLF), which shells reject. ` +
      'Clone the repository again, or save the scripts with LF.',
  )
}
