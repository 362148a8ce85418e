import { auth } from './auth.ts'
import { followPages } from './follow-pages.ts'

await followPages(auth)
