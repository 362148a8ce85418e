import { emergencies } from './emergencies.ts'
import { followPages } from './follow-pages.ts'

await followPages(emergencies)
