// Compares the plan of each edit with what its commands then do on the model of hosts, and prints that as JSON.
// It is a process of its own, as the simulation replaces the clock, the network and some modules.
import { isolate } from '../isolate.ts'

isolate()
const [{ comparePlan }, { edits }] = await Promise.all([import('./compare.ts'), import('./edits.ts')])
const comparisons: Record<string, unknown> = {}
for (const [name, edit] of Object.entries(edits)) comparisons[name] = await comparePlan(edit)
console.log(JSON.stringify(comparisons))
