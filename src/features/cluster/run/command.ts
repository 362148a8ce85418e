import { stat } from 'node:fs/promises'
import { basename, resolve } from 'node:path'

import { exitCode, usageError, combineErrors, type ExitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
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
import { revokeUnusedKeys } from '#session/stages/revoke-unused-keys.ts'
import { keepingLocks } from '#session/with-locks.ts'
import type { Playbook } from '#steps/playbook.ts'
import { answerPlan, checkedState, wavesOf } from '../plan-waves.ts'
import { providerOfHosts } from './provider-of-hosts.ts'
import { playbookProblems } from './validate-playbook.ts'
import { checkedStage } from './validate-step.ts'

export interface RunPlaybookOptions extends ChangeOptions {
  dryRun?: true
}

/**
 * Runs a user's playbook, a list of stages of changes, with the same engine, lock and quorum check as every command.
 * The engine needs a provider, which reads the hosts and supplies the desired state. For a playbook with `about:
 * 'hosts'`, that state has no certificates or settings of members.
 */
export function runPlaybook(path: string, options: RunPlaybookOptions): Promise<ExitCode> {
  return toExitCode(options, async () => {
    const playbook = await loadPlaybook(path)
    return withSession({ command: `run ${playbook.name}` }, options, async (session) => {
      const { provider, toBeMade } = await playbookProvider(session, playbook)
      const { stages } = playbook
      const check = (observed: ObservedState): Problem[] => playbook.check?.(session.cluster, observed) ?? []
      if (options.dryRun === true) {
        const planner = providerFor({ stages, provider, check })
        const observed = await checkedState(session, planner)
        const waves = await wavesOf(session, planner, stages, observed)
        const inPki = await toBeMade(observed)
        const line = suggest`run ${path} ${options.on !== undefined && ['--on', options.on]}`
        const commands = waves.length + inPki.length === 0 ? [] : [{ line, notes: [], waves }]
        await answerPlan(session, options, { inPki, commands })
        return exitCode.done
      }
      // Administrators may share `pki/` and the inventory (`sharing`). As the playbook may install certificates, check
      // that the shared state can be stored, and ask before undoing another administrator's inventory.
      if (playbook.about !== 'hosts') await session.sharing?.beforeApplying('certificates')
      const askingProvider = askingBeforeDowntime(provider, stages, session, options)
      await keepingLocks(session, async () => {
        const { observed } = await applyStages(session, { stages, provider: askingProvider, check }, options)
        // Revoke the certificates that the run has replaced, unless `--on` has limited it to some hosts.
        if (playbook.about !== 'hosts' && session.on === undefined) await revokeUnusedKeys(session, observed)
      })
      return exitCode.done
    })
  })
}

/**
 * Returns the provider that the playbook needs. For `--dry-run`, `toBeMade` lists what a run would change in `pki/`.
 */
async function playbookProvider(
  session: Session,
  playbook: Playbook,
): Promise<{ provider: ClusterProvider; toBeMade(observed: ObservedState): Promise<readonly string[]> }> {
  if (playbook.about === 'hosts')
    return { provider: await providerOfHosts(session), toBeMade: () => Promise.resolve([]) }
  // `commandWithOn`: if a host is unreachable, the refusal suggests `up --on` for the others. `mayLackUnits`: only warn if
  // a systemd unit that etcd's service requires is missing, as the playbook may install it.
  const etcdProvider = await openProvider(session, { commandWithOn: 'up', mayLackUnits: true })
  const provider = askingBeforeOlderFiles(etcdProvider, playbook.stages, session)
  return { provider, toBeMade: (observed) => etcdProvider.toBeMade(observed) }
}

/** Loads a playbook of the user in the same way as an inventory, and reports all its problems before any connection. */
async function loadPlaybook(path: string): Promise<Playbook> {
  const { module, file } = await loadModule(await fileAt(path), 'playbook')
  if (!('default' in module)) {
    const named = Object.keys(module).filter((name) => name !== 'module.exports')
    const next = `export default definePlaybook({ … })${named.length > 0 ? ` (it exports ${named.join(', ')})` : ''}`
    throw usageError(`${file} has no default export`, next)
  }
  const exported = module['default']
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
  const stats = await stat(file).catch(() => undefined)
  const why =
    stats === undefined
      ? `${file} does not exist`
      : !stats.isFile() || !/\.m?[jt]s$/.test(file)
        ? `${file} is no TypeScript or JavaScript file, so it cannot be a playbook`
        : undefined
  if (why !== undefined) throw usageError(why)
  return file
}
