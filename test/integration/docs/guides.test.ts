import { followPages } from './follow-pages.ts'
import { guides } from './guides.ts'

await followPages(guides)
