import { labUp, nodes } from '../lab/lab.ts'
import { defaultSuite } from '../lab/suites.ts'
import { stage, total, type Stage } from './stage.ts'
import { runProject } from './vitest.ts'

/** These commands depend most on the host's systemd. down.test.ts also tests `restart`, and settings.test.ts the rolling restart of `up`. */
const common = ['up', 'settings', 'rotate-certs', 'down', 'distributions/static-releases']
/** Without internet, the lab's etcd 3.4 and 3.5 for upgrade.test.ts come from packages that need a newer glibc than Debian 11 has. */
const tests = { bullseye: common, trixie: [...common, 'upgrade'] }

/** Repeats some integration tests on Debian 11 and 13. `only` limits them to files with these words in their paths. */
export async function testOtherSuites(env: Record<string, string>, only: readonly string[]): Promise<Stage[]> {
  const stages: Stage[] = []
  for (const suite of ['bullseye', 'trixie'] as const) {
    const files = tests[suite].map((name) => `test/integration/${name}.test.ts`)
    const chosen = files.filter((file) => only.length === 0 || only.some((word) => file.includes(word)))
    if (chosen.length === 0) continue
    const ended = await stage(`hosts of ${suite}`, () =>
      labUp({ hosts: nodes.length, suite, say: console.log }).then(
        async () => total(await runProject('integration', env, chosen)),
        (error: Error) => {
          console.log(error.stack)
          return { passed: 0, failed: 1, skipped: 0 }
        },
      ),
    )
    stages.push(ended)
  }
  await labUp({ hosts: nodes.length, suite: defaultSuite })
  return stages
}
