// Loaded into etcd-deploy with --import. Plain JavaScript, because Node.js needs memory to remove types.
import { writeFileSync } from 'node:fs'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { isMainThread } from 'node:worker_threads'

if (isMainThread) {
  const delays = monitorEventLoopDelay()
  delays.enable()
  process.on('exit', () => {
    const cost = { blockMs: delays.max / 1e6, memoryMiB: process.resourceUsage().maxRSS / 1024 }
    writeFileSync(process.env.TRIAL_COST ?? '', JSON.stringify(cost))
  })
}
