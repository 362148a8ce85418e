import { isInstalled } from '../../installed.ts'
import { lifeCells } from './cells.ts'
import { describeLife } from './life.ts'

// `init` and `adopt` get another SSH port from ~/.ssh/config, which only `ssh` reads. `npm test` must pass without `ssh`.
if (!isInstalled('ssh')) Object.assign(lifeCells[0] ?? {}, { ports: 'default' })

await describeLife(1, { brief: true })
