import { spawn } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline/promises'
import { parseArgs } from 'node:util'

import { quote } from '#base/quote.ts'
import { describePlan, enginePlan } from './engine.ts'
import { cache } from './folders.ts'
import { lab } from './hosts.ts'
import { labDown, labReset, labUp, stateFiles } from './lab.ts'
import { enginePid, engineWasKilled } from './own-engine.ts'
import { printError } from './print-error.ts'
import { LabError } from './process.ts'
import { newestAvailableRelease } from './releases/prepare.ts'
import { releasePort, startReleaseServer } from './releases/server.ts'

const usage = `npm run demo [-- --yes]     create an etcd cluster with TLS on three containers
npm run demo -- --down     delete the containers and the cluster`

const bin = join(import.meta.dirname, '../../bin/etcd-deploy.js')

// `npx etcd-deploy` would build the program again before each command.
const next = `
What to try next (docs/tutorial.md has more):
  alias etcd-deploy=${quote([process.execPath, bin].map(doubleQuoted).join(' '))}
  etcd-deploy status inventory.example.ts
  npm run lab -- ssh node1 sudo etcdctl endpoint health --cluster
  edit \`settings\` in inventory.example.ts, then: etcd-deploy plan inventory.example.ts
  etcd-deploy up inventory.example.ts       apply the change, one member at a time
  npm run demo -- --down                    delete everything`

async function demo(yes: boolean): Promise<number> {
  if (lab.LAB_PROJECT !== 'etcd-deploy-lab')
    throw new LabError('inventory.example.ts names the hosts of the first lab: run the demo without LAB')
  await agreeToEngine(yes)
  const made = await labUp({ hosts: 3, say })
  // Without pki/ these hosts are left over from tests, and not from this demo.
  if (made.length < 3 && !existsSync(stateFiles.pki)) await labReset(['node1', 'node2', 'node3'])
  const { version } = await newestAvailableRelease(say)
  writeFileSync(stateFiles.version, `${version}\n`)
  const server = await startReleaseServer(releasePort).catch((error: NodeJS.ErrnoException) => {
    // `npm run lab -- serve` may be running, with the same files.
    if (error.code !== 'EADDRINUSE') throw error
  })
  try {
    const code = await etcdDeploy(['up', 'inventory.example.ts', ...(yes ? ['--yes'] : [])])
    if (code !== 0) return code
  } finally {
    await server?.close()
  }
  const code = await etcdDeploy(['status', 'inventory.example.ts'])
  if (code === 0) console.log(next)
  return code
}

async function down(): Promise<number> {
  const hasStartedEngine = enginePid() !== undefined || engineWasKilled()
  await labDown({ engine: true, say })
  const hasEnded = hasStartedEngine && enginePid() === undefined
  console.log(
    `The hosts${hasEnded ? ' and the Docker engine that the demo started' : ''} are deleted; downloads stay in ${cache}`,
  )
  return 0
}

/** Asks on a terminal before it installs and starts an engine, because that changes the machine. Otherwise it prints what it does. */
async function agreeToEngine(yes: boolean): Promise<void> {
  const needs = describePlan(enginePlan())
  if (needs === undefined) return
  if (yes || !process.stdin.isTTY || !process.stdout.isTTY) {
    say(`The demo will ${needs}`)
    return
  }
  const terminal = createInterface({ input: process.stdin, output: process.stdout })
  const answer = await terminal.question(`Docker is not ready. May the demo ${needs}? [Y/n] `)
  terminal.close()
  if (!/^(y|yes|)$/i.test(answer.trim()))
    throw new LabError('The demo needs a running Docker engine and Docker Compose: set them up, then run it again.')
}

function etcdDeploy(args: string[]): Promise<number> {
  say(`$ etcd-deploy ${args.join(' ')}`)
  // Ctrl-C also reaches etcd-deploy, which cleans up. Its exit code then ends the demo.
  const ignore = () => {}
  process.on('SIGINT', ignore)
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [bin, ...args], { stdio: 'inherit' })
    child.on('error', reject)
    child.on('close', (code) => {
      process.off('SIGINT', ignore)
      resolve(code ?? 130)
    })
  })
}

function doubleQuoted(path: string): string {
  return `"${path.replaceAll(/["$`\\]/g, '\\$&')}"`
}

function say(line: string): void {
  console.log(line)
}

try {
  const { values } = parseArgs({
    options: { down: { type: 'boolean' }, yes: { type: 'boolean' }, help: { type: 'boolean' } },
  })
  if (values.help) console.log(usage)
  else process.exitCode = await (values.down ? down() : demo(values.yes ?? false))
} catch (error) {
  process.exitCode = printError(error, usage)
}
