import { join } from 'node:path'

import { ownDirectory } from './own-version.ts'

/** Returns the path of a page for a message. Each kind of package has the manual, but each in another place. */
export function manual(page: `docs/${string}`): string {
  return join(ownDirectory() ?? '', page)
}
