import { dirname } from 'node:path'

import { combineErrors, exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import { suggest, suggestFor } from '#base/suggest.ts'
import { askForInventory, type InitOptions, type Raw } from '#editing/answers.ts'
import { readBinariesOption, withBinaries } from '#editing/binaries-option.ts'
import { createInventory, newInventoryPath } from '#editing/create.ts'
import { offeredState, stateAdvice } from '#editing/offer-state.ts'
import type { Cluster } from '#inventory/model.ts'
import { examineInventory, inventoryRefusal } from '#inventory/resolve.ts'
import { typeScriptText } from '#inventory/source/print.ts'
import { releaseProblems } from '#preflight/releases/problems.ts'
import { withDialog } from '#session/dialog.ts'
import { toExitCode } from '#session/print-error.ts'
import { wordFailure } from '#session/print-error.ts'
import { printFitted } from '#ui/fit.ts'
import { remarkLine } from '#ui/text.ts'
import { addOwnDependency, addInstalledTypes, ownInstallation, type EditorHelp } from './editor-help.ts'
import { tryHosts, type TriedHost, type Trying } from './try-hosts.ts'

/** Creates an inventory from flags and answers, after testing its hosts and reading it back. */
export function init(options: InitOptions, version: string): Promise<ExitCode> {
  return toExitCode(options, () =>
    withDialog(options, async ({ ask, reveal, signal }) => {
      const file = await newInventoryPath(options.inventory)
      // Commands in later advice must name this inventory file.
      suggestFor(options.inventory)
      const binaries = await readBinariesOption(options.binaries, file)
      const print = (line: string): void => printFitted(remarkLine(line))
      const hasTerminal = process.stdin.isTTY && process.stderr.isTTY
      const examine = (raw: Raw) => examineInventory(raw, { file, connects: options.try !== false })
      const answered = await askForInventory(options, {
        file,
        ask: hasTerminal ? ask : undefined,
        problemsOf: (answersSoFar) => {
          const partialExamination = examine(answersSoFar)
          return partialExamination.kind === 'wrong' ? partialExamination.problems : []
        },
        print,
      })
      // Offer to keep an encrypted copy of `pki/` on the hosts, for other administrators. If the user accepts, the
      // inventory gets the key `state`.
      const stateSetting = await offeredState(options, hasTerminal ? ask : undefined, print)
      const raw = { ...withBinaries(answered, binaries), ...stateSetting }
      const examination = examine(raw)
      if (examination.kind === 'wrong') throw inventoryRefusal(file, examination.problems, () => undefined)
      const { cluster } = examination
      for (const warning of cluster.warnings) print(`! ${warning}`)
      for (const { error } of releaseProblems(cluster.version)) [`! ${error.message}`, ...error.next].forEach(print)
      const trying = { options, ask, reveal, signal, print }
      const hosts = options.try === false ? undefined : await testHosts(cluster, trying, hasTerminal)
      await createInventory(file, inventoryText(raw), cluster)
      // Let the user's editor find the types of the inventory: in the directory of the installed etcd-deploy, or else
      // through a dependency in package.json.
      const installationDir = ownInstallation()
      const folder = dirname(file)
      const editorHelp =
        installationDir === undefined
          ? await addOwnDependency(folder, version)
          : await addInstalledTypes(installationDir, folder)
      if (options.json === true) process.stdout.write(`${JSON.stringify(initJson(cluster, hosts, editorHelp))}\n`)
      else for (const line of resultLines(file, editorHelp).toSpliced(-1, 0, stateAdvice(stateSetting))) print(line)
      return exitCode.done
    }),
  )
}

/** Tests the hosts. If one is not ready, writes nothing unless the user confirms it. */
async function testHosts(cluster: Cluster, trying: Trying, hasTerminal: boolean): Promise<TriedHost[]> {
  const { ready, problems } = await tryHosts(cluster, trying)
  for (const { host, where, architecture, systemd } of ready)
    trying.print(`✔ ${host} (${where}): root access, ${architecture}, systemd ${systemd}`)
  if (problems.length === 0) return ready
  const failure = combineErrors(problems, `${problems.length} of ${cluster.nodes.length} hosts are not ready`)
  if (!hasTerminal) {
    trying.print('no inventory was written; to write it without these checks, add --no-try')
    throw failure
  }
  await wordFailure(failure)
  if (await trying.ask.confirm('Write the inventory anyway?', '--no-try')) return ready
  throw refusedError({ message: 'nothing was written' })
}

function inventoryText(raw: Raw): string {
  const download = `// etcd is downloaded from GitHub. Without internet, add binaries: { file: './etcd.tar.gz' } with the tarball of the release.\n`
  return `import { defineInventory } from 'etcd-deploy'

// \`etcd-deploy inventory\` shows all values with their defaults, \`etcd-deploy plan\` shows what \`up\` would change.
${'binaries' in raw ? '' : download}export default defineInventory(${typeScriptText(raw)})
`
}

function resultLines(file: string, { kind, file: editorFile, advice }: EditorHelp): string[] {
  return [
    `✔ ${file}: written`,
    ...(kind === 'written' ? [`✔ ${editorFile}: written`] : []),
    ...(advice === undefined ? [] : [`for code completion in your editor, ${advice}`]),
    `next: ${suggest`plan`}, then ${suggest`up`}`,
  ]
}

/** The output of `init --json`. */
export interface InitJson {
  v: 1
  type: 'init'
  cluster: string
  /** The path of the new inventory. */
  file: string
  /** Null with `--no-try`. */
  hosts: TriedHost[] | null
  /** The package.json or tsconfig.json that leads editors to the types of etcd-deploy, or should. */
  package: { file: string; etcdDeploy: EditorHelp['kind'] }
}

function initJson({ file, name }: Cluster, hosts: TriedHost[] | undefined, { kind, file: path }: EditorHelp): InitJson {
  return { v: 1, type: 'init', cluster: name, file, hosts: hosts ?? null, package: { file: path, etcdDeploy: kind } }
}
