import { describeLife } from './life.ts'

await describeLife(1, { brief: true })
