import { stat } from 'node:fs/promises'
import { basename, resolve } from 'node:path'

import { exitCode, usageError, combineErrors, type ExitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import type { Problem } from '#engine/problem.ts'
import { loadModule } from '#inventory/loading/module.ts'
import type { ObservedState } from '#observe/state.ts'
import type { ChangeOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import { withSession, type Session } from '#session/session.ts'
import { applyStages, providerFor } from '#session/stages/apply.ts'
import { askingBeforeDowntime } from '#session/stages/ask-before-downtime.ts'
import { askingBeforeOlderFiles } from '#session/stages/ask-before-older-files.ts'
import { openProvider, type ClusterProvider } from '#session/stages/etcd-provider.ts'
import type { Playbook } from '#steps/playbook.ts'
import { answerPlan, planWaves } from '../plan-waves.ts'
import { providerOfHosts } from './provider-of-hosts.ts'
import { playbookProblems, isRecord } from './validate-playbook.ts'
import { checkedStage } from './validate-step.ts'

export interface RunPlaybookOptions extends ChangeOptions {
  dryRun?: true
}

/** Runs a playbook of the user with the same engine, lock and quorum check as every command. */
export function runPlaybook(path: string, options: RunPlaybookOptions): Promise<ExitCode> {
  return toExitCode(options, async () => {
    const playbook = await loadPlaybook(path)
    return withSession({ command: `run ${playbook.name}` }, options, async (session) => {
      const { provider, toBeMade } = await providerOf(session, playbook)
      const { stages } = playbook
      const check = (observed: ObservedState): Problem[] => playbook.check?.(session.cluster, observed) ?? []
      if (options.dryRun === true) {
        const { observed, waves } = await planWaves(session, providerFor({ stages, provider, check }), stages)
        await answerPlan(session, options, { inPki: await toBeMade(observed), waves })
        return exitCode.done
      }
      if (playbook.about !== 'hosts') await session.sharing?.beforeApplying('certificates')
      const asking = askingBeforeDowntime(provider, stages, session, options)
      await applyStages(session, { stages, provider: asking, check }, options)
      return exitCode.done
    })
  })
}

/** `toBeMade` lists the changes in `pki/`. */
async function providerOf(
  session: Session,
  playbook: Playbook,
): Promise<{ provider: ClusterProvider; toBeMade(observed: ObservedState): Promise<readonly string[]> }> {
  if (playbook.about === 'hosts')
    return { provider: await providerOfHosts(session), toBeMade: () => Promise.resolve([]) }
  const etcd = await openProvider(session, { narrowable: 'up', mayLackUnits: true })
  const provider = askingBeforeOlderFiles(etcd, playbook.stages, session)
  return { provider, toBeMade: (observed) => etcd.toBeMade(observed) }
}

/** Loads a playbook of the user in the same way as an inventory, and reports all its problems before any connection. */
async function loadPlaybook(path: string): Promise<Playbook> {
  const { module, file } = await loadModule(await fileAt(path), 'playbook')
  if (!('default' in module)) {
    const named = Object.keys(module).filter((name) => name !== 'module.exports')
    const next = `export default definePlaybook({ … })${named.length > 0 ? ` (it exports ${named.join(', ')})` : ''}`
    throw usageError(`${file} has no default export`, next)
  }
  const exported = withCurrentFields(module['default'])
  const problems = playbookProblems(exported)
  if (problems.length > 0) {
    const next = `see ${manual('docs/playbooks.md')}`
    const errors = problems.map((problem) => usageError(`${basename(file)}: ${problem}`, next))
    throw combineErrors(errors, `${file} has ${errors.length} problems`)
  }
  const playbook = exported as Playbook
  return { ...playbook, stages: playbook.stages.map(checkedStage) }
}

async function fileAt(path: string): Promise<string> {
  const file = resolve(path)
  const found = await stat(file).catch(() => undefined)
  const why =
    found === undefined
      ? `${file} does not exist`
      : !found.isFile() || !/\.m?[jt]s$/.test(file)
        ? `${file} is no TypeScript or JavaScript file, so it cannot be a playbook`
        : undefined
  if (why !== undefined) throw usageError(why)
  return file
}

type CurrentNames = Partial<Record<string, string>>

/** Fields of earlier releases, with their current names. */
const stageFields: CurrentNames = { want: 'desired' }
const stepFields: CurrentNames = { look: 'probe', alone: 'barrier', onlyIn: 'reservedFor' }

/** Renames the old fields of an exported playbook. Malformed values are left for `playbookProblems` to report. */
export function withCurrentFields(exported: unknown): unknown {
  return mapList(exported, 'stages', (stage) =>
    mapList(renamed(stage, stageFields), 'steps', (step) => renamed(step, stepFields)),
  )
}

function mapList(owner: unknown, key: string, change: (one: unknown) => unknown): unknown {
  if (!isRecord(owner) || !Array.isArray(owner[key])) return owner
  const list: unknown[] = owner[key]
  const changed = list.map(change)
  return changed.every((one, index) => one === list[index]) ? owner : { ...owner, [key]: changed }
}

function renamed(owner: unknown, currentNames: CurrentNames): unknown {
  if (!isRecord(owner) || !Object.keys(owner).some((field) => field in currentNames)) return owner
  return Object.fromEntries(Object.entries(owner).map(([field, value]) => [currentNames[field] ?? field, value]))
}
