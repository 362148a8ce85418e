import { addresses } from './addresses.ts'
import { followPages } from './follow-pages.ts'

await followPages(addresses)
