// Adds a check to `stopChecks`, runs commands on the model of hosts, and prints what they did as JSON.
// It is a process of its own, as the simulation replaces the clock, the network and some modules.
import { isolate } from '../isolate.ts'

isolate()
const { repairLockedOutCluster, runTrials } = await import('./run-trials.ts')
console.log(JSON.stringify({ outcomes: await runTrials(), lockedOut: await repairLockedOutCluster() }))
