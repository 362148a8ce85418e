/** The process for one lab, whose number is in LAB. It answers each trial that its parent sends with the result. */
import { labUp } from '../lab/lab.ts'
import { FaultCluster, hosts } from './fault-cluster.ts'
import { runTrial } from './run-trial.ts'
import type { Trial } from './trials.ts'

const cluster = new FaultCluster()
process.on('disconnect', () => process.exit())
await labUp({ hosts: hosts.length, say: console.log })
process.on('message', (trial: Trial) => void runTrial(cluster, trial).then((result) => process.send?.(result)))
process.send?.('ready')
