import { certificates } from './certificates.ts'
import { followPages } from './follow-pages.ts'

await followPages(certificates)
