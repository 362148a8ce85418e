import { expect, onTestFinished, test } from 'vitest'

import { FaultCluster } from '../../faults/fault-cluster.ts'
import { runTrial } from '../../faults/run-trial.ts'

/** `npm run test:faults` does this for every operation. */
test('up that is killed at each of its changes finishes, and no data is lost', { timeout: 400_000 }, async () => {
  const cluster = new FaultCluster()
  onTestFinished(() => cluster.forget())
  const { failure, hits } = await runTrial(cluster, { operation: 'up: a change of settings', fault: 'kill' })
  expect(failure, hits.join('\n')).toBeUndefined()
  for (const host of ['node1', 'node2', 'node3'])
    expect(hits).toContainEqual(expect.stringMatching(`^during .* · ${host} · `))
})
