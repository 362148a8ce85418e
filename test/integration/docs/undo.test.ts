import { followPages } from './follow-pages.ts'
import { undo } from './undo.ts'

await followPages(undo)
