import { expect, test } from 'vitest'

import { hostOutput, labReset } from '../../lab/lab.ts'
import { currentSuite } from '../../lab/suites.ts'

// With the usual programs, the other tests on these hosts would pass without proving anything.
test.runIf(currentSuite() === 'uutils')('the hosts have uutils and sudo-rs', async () => {
  await labReset(['node1'])
  for (const program of ['date', 'dd', 'head', 'stat', 'sync', 'timeout'])
    expect(await hostOutput('node1', `${program} --version`)).toContain('uutils')
  expect(await hostOutput('node1', 'sudo --version 2>&1')).toContain('sudo-rs')
})
