import { describeLife } from './life.ts'

await describeLife(11)
