import { everyDay } from './every-day.ts'
import { followPages } from './follow-pages.ts'

await followPages(everyDay)
