import { followPages } from './follow-pages.ts'
import { sharedState } from './shared-state.ts'

await followPages(sharedState)
