import { followPages } from './follow-pages.ts'
import { upgrades } from './upgrades.ts'

await followPages(upgrades)
