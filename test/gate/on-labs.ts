export interface Rules<Job, Lab, Result> {
  /** Jobs run side by side, one in each lab. */
  labs: readonly Lab[]
  run(job: Job, lab: Lab, isRepetition: boolean): Promise<Result>
  needsRepetition(result: Result): boolean
  /** The job runs while the other labs are idle. */
  isAlone?(job: Job): boolean
  needsFirstLab?(job: Job): boolean
}

export interface Attempts<Job, Result> {
  job: Job
  first: Result
  repeated?: Result
}

/**
 * Runs the jobs in their order, each in the next free lab, and returns their results in that order. A failed job is
 * repeated once, alone, because real hosts on a busy machine sometimes miss a deadline.
 */
export async function runOnLabs<Job, Lab, Result>(
  jobs: readonly Job[],
  rules: Rules<Job, Lab, Result>,
): Promise<Attempts<Job, Result>[]> {
  type Turn = { job: Job; index: number; isAlone: boolean }
  const attempts: Attempts<Job, Result>[] = []
  const running = new Map<Lab, { turn: Turn; ended: Promise<unknown> }>()
  const waiting = jobs.map((job, index): Turn => ({ job, index, isAlone: rules.isAlone?.(job) ?? false }))

  async function run({ job, index }: Turn, lab: Lab): Promise<void> {
    const before = attempts[index]
    const result = await rules.run(job, lab, before !== undefined)
    attempts[index] = before === undefined ? { job, first: result } : { ...before, repeated: result }
    if (before === undefined && rules.needsRepetition(result)) waiting.unshift({ job, index, isAlone: true })
  }

  function nextTurn(isFirstLab: boolean): Turn | undefined {
    const next = waiting.find(({ job, isAlone }) => isFirstLab || isAlone || rules.needsFirstLab?.(job) !== true)
    if (next === undefined || [...running.values()].some(({ turn }) => turn.isAlone)) return undefined
    return next.isAlone && (running.size > 0 || !isFirstLab) ? undefined : next
  }

  while (waiting.length > 0 || running.size > 0) {
    for (const lab of rules.labs.filter((each) => !running.has(each))) {
      const turn = nextTurn(lab === rules.labs[0])
      if (turn === undefined) continue
      waiting.splice(waiting.indexOf(turn), 1)
      running.set(lab, { turn, ended: run(turn, lab).then(() => running.delete(lab)) })
    }
    await Promise.race([...running.values()].map(({ ended }) => ended))
  }
  return attempts
}
