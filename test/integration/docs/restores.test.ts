import { followPages } from './follow-pages.ts'
import { restores } from './restores.ts'

await followPages(restores)
