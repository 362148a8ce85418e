import childProcess from 'node:child_process'
import { syncBuiltinESMExports } from 'node:module'

import { afterAll, afterEach } from 'vitest'

// Child processes would make the unit tests slow, and dependent on the machine.
const attempts: Error[] = []

function refuse(program: string): never {
  const error = new Error(`a unit test must not start a process (${program}): move this test to test/programs`)
  attempts.push(error)
  throw error
}

/** The code under test may have caught the error. */
function throwFirstAttempt(): void {
  const [first] = attempts.splice(0)
  if (first !== undefined) throw first
}

Object.assign(childProcess, { spawnSync: refuse, execSync: refuse, execFileSync: refuse })
// All asynchronous functions end in this method.
Object.assign(childProcess.ChildProcess.prototype, { spawn: ({ file }: { file: string }) => refuse(file) })
syncBuiltinESMExports()

afterEach(throwFirstAttempt)
afterAll(throwFirstAttempt)
