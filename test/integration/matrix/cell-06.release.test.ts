import { describeLife } from './life.ts'

await describeLife(6)
