import { hostOutput, type NodeName } from '../test/lab/lab.ts'

/** Prints nanoseconds with cgroup v1 and v2. */
const readUsage = `cd /sys/fs/cgroup; cat cpuacct/cpuacct.usage 2>/dev/null || sed -n 's/^usage_usec \\(.*\\)/\\1000/p' cpu.stat`

/** The CPU time that these hosts have used together since their start. */
export async function hostsCpuSeconds(names: readonly NodeName[]): Promise<number> {
  const used = await Promise.all(names.map((name) => hostOutput(name, readUsage)))
  return used.reduce((sum, nanoseconds) => sum + Number(nanoseconds) / 1e9, 0)
}
