import { nearest } from '#base/nearest.ts'

/**
 * Checks the shape of what a user's playbook file exports, as Node runs it without a type check. A playbook has stages,
 * a stage has steps, and a step may have a probe: a script that reads something on the hosts. Each problem begins with
 * its path, such as `stages[0].steps[1].next: …`.
 */
export function playbookProblems(exported: unknown): string[] {
  if (typeof exported === 'function')
    return ['is a function: export its result, as in `export default myPlaybook({ … })`']
  if (!isRecord(exported))
    return [`is ${kindOf(exported)}, but must be a playbook: export default definePlaybook({ name, stages })`]
  const { name, about, check, stages } = exported
  return [
    ...unknownKeys('', exported, ['name', 'about', 'check', 'stages']),
    ...(isName(name) ? [] : ['name: must be a text that describes the playbook']),
    ...(about === undefined || about === 'cluster' || about === 'hosts' ? [] : ["about: must be 'cluster' or 'hosts'"]),
    ...(check === undefined || typeof check === 'function' ? [] : ['check: must be a function']),
    ...listProblems('stages', stages, stageProblems),
    ...duplicateProbes(stages),
  ]
}

function stageProblems(at: string, stage: Record<string, unknown>): string[] {
  const { name, steps, reached, desired } = stage
  return [
    ...unknownKeys(at, stage, ['name', 'steps', 'reached', 'desired'], reservedKeys),
    ...(isName(name) ? [] : [`${at}.name: must be a text that describes the state after this stage`]),
    ...listProblems(`${at}.steps`, steps, stepProblems),
    ...(typeof reached === 'function' ? [] : [`${at}.reached: must be a function; stage(name, steps) adds it`]),
    ...(desired === undefined || typeof desired === 'function' ? [] : [`${at}.desired: must be a function`]),
  ]
}

/** The keys of a stage that only etcd-deploy's own playbooks may use, each with its message. */
const reservedKeys: Partial<Record<string, string>> = {
  pause: 'only built-in operations can pause; write two playbooks instead',
  begun: 'is reserved for built-in operations that pause',
  target: 'is reserved for built-in operations that change pki/',
  waitUntilReached: 'is reserved for built-in operations',
}

function stepProblems(at: string, step: Record<string, unknown>): string[] {
  const { name, probe, barrier, next, reservedFor } = step
  return [
    ...unknownKeys(at, step, ['name', 'probe', 'barrier', 'next', 'reservedFor', 'inputs']),
    ...(typeof reservedFor !== 'string'
      ? []
      : [
          `${at}: the step ${String(name)} is reserved for etcd-deploy ${reservedFor}, which asks for confirmation first`,
        ]),
    ...(isName(name) ? [] : [`${at}.name: must be a text`]),
    ...(probe === undefined ? [] : probeProblems(`${at}.probe`, probe)),
    ...(barrier === undefined || barrier === true ? [] : [`${at}.barrier: must be true or absent`]),
    ...(typeof next === 'function' ? [] : [`${at}.next: must be a function (desired, observed) => changes`]),
  ]
}

function probeProblems(at: string, probe: unknown): string[] {
  const { name, script } = isRecord(probe) ? probe : {}
  const isScript = isRecord(script) && typeof script['text'] === 'string'
  return [
    ...(isName(name) ? [] : [`${at}.name: must be a text, which also identifies its answer`]),
    ...(isScript ? [] : [`${at}.script: must be a script, such as { text: 'cat /etc/…' }`]),
  ]
}

/** Finds different probes with the same name, because the name identifies the answer. */
function duplicateProbes(stages: unknown): string[] {
  const lists = Array.isArray(stages) ? stages.filter(isRecord).map(({ steps }) => steps) : []
  const steps = lists.flatMap((list) => (Array.isArray(list) ? list.filter(isRecord) : []))
  const scriptsByName = new Map<unknown, string>()
  return steps.flatMap(({ probe }) => {
    if (!isRecord(probe)) return []
    const text = JSON.stringify(probe['script'])
    const other = scriptsByName.get(probe['name'])
    scriptsByName.set(probe['name'], text)
    return other === undefined || other === text ? [] : [`two different probes have the name ${String(probe['name'])}`]
  })
}

function listProblems(
  at: string,
  list: unknown,
  problems: (at: string, one: Record<string, unknown>) => string[],
): string[] {
  if (!Array.isArray(list) || list.length === 0) return [`${at}: must be a list with at least one item`]
  return list.flatMap((one: unknown, index) =>
    isRecord(one) ? problems(`${at}[${index}]`, one) : [`${at}[${index}]: is ${kindOf(one)}, but must be an object`],
  )
}

function unknownKeys(
  at: string,
  record: Record<string, unknown>,
  known: readonly string[],
  reasons: Partial<Record<string, string>> = {},
): string[] {
  const unknown = Object.keys(record).filter((key) => !known.includes(key))
  return unknown.map((key) => {
    const suggestion = nearest(key, known)
    const reason =
      reasons[key] ??
      `unknown; ${suggestion === undefined ? `known are ${known.join(', ')}` : `did you mean ${suggestion}?`}`
    return `${at === '' ? '' : `${at}.`}${key}: ${reason}`
  })
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function isName(value: unknown): boolean {
  return typeof value === 'string' && value.trim() !== ''
}

function kindOf(value: unknown): string {
  if (Array.isArray(value)) return 'a list'
  return value === null ? 'null' : typeof value
}
