import { allScenarios, testAccessEnds } from './ways-to-leave.ts'

testAccessEnds(allScenarios)
