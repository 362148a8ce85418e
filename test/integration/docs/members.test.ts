import { afterAll } from 'vitest'

import { labReset } from '../../lab/lab.ts'
import { followPages } from './follow-pages.ts'
import { members } from './members.ts'

afterAll(() => labReset(['node4', 'node5']))

await followPages(members)
