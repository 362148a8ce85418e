import { spawnSync } from 'node:child_process'
import { parseArgs } from 'node:util'

import { folders } from './folders.ts'
import { isHostName, labDown, labHost, labRemove, labReset, labStatus, labUp, labWipe, nodes } from './lab.ts'
import { printError } from './print-error.ts'
import { LabError } from './process.ts'
import { prepareReleases } from './releases/prepare.ts'
import { releasePort, startReleaseServer } from './releases/server.ts'
import { sshCommand } from './ssh.ts'
import { currentSuite, defaultSuite, isSuite, suites } from './suites.ts'

const suiteNames = Object.keys(suites).join(', ')

const usage = `npm run lab -- COMMAND
  up [--hosts N] [--bastion]   start node1..nodeN, also stopped ones (default 3, at most 7; the bastion starts with node7)
     [--suite NAME]            with this system, until down: ${suiteNames} (default ${defaultSuite})
  down [--engine]              delete hosts and network, and stop the Docker engine if the lab started it
  down NODE...                 delete only these hosts
  reset [NODE...]              create the hosts again with the same keys
  wipe NODE                    the same for one host of the demo, whose certificates stay
  status                       list the hosts
  ssh [USER@]NODE [CMD...]     log in as deploy (default), root or ops
  releases                     download or build the etcd releases for the tests
  serve                        serve them on http://127.0.0.1:${releasePort} until Ctrl-C
The key, known_hosts and the password of ops are in ${folders.state}`

const commands: Record<string, (args: string[]) => Promise<void>> = {
  up: async (args) => {
    const { values } = parseArgs({
      args,
      options: { hosts: { type: 'string' }, bastion: { type: 'boolean' }, suite: { type: 'string' } },
    })
    const hosts = Number(values.hosts ?? 3)
    if (!Number.isInteger(hosts) || hosts < 1 || hosts > nodes.length) {
      throw new LabError(`--hosts ${values.hosts}: must be a number from 1 to ${nodes.length}`)
    }
    const { suite = currentSuite() } = values
    if (!isSuite(suite)) throw new LabError(`--suite ${suite}: must be one of ${suiteNames}`)
    await labUp({ hosts, suite, say: console.log, ...(values.bastion ? { bastion: true } : {}) })
    await printStatus()
  },
  down: async (args) => {
    const { values, positionals } = parseArgs({
      args,
      options: { engine: { type: 'boolean' } },
      allowPositionals: true,
    })
    if (positionals.length > 0) await labRemove(positionals.map(hostNamed))
    else await labDown({ engine: values.engine ?? false, say: console.log })
  },
  reset: async (args) => {
    const names = args.map(hostNamed)
    console.log(`created again: ${(await labReset(names.length > 0 ? names : undefined)).join(', ')}`)
  },
  wipe: async ([name = '']) => {
    await labWipe(hostNamed(name))
    console.log(`${name} is an empty host now`)
  },
  status: printStatus,
  ssh: async ([target = '', ...command]) => {
    const [name = '', user = 'deploy'] = target.split('@').toReversed()
    const [program = '', ...args] = sshCommand(hostNamed(name), user, command)
    const { status, error } = spawnSync(program, args, { stdio: 'inherit' })
    if (error) throw new LabError(`ssh cannot be started (${error.message}): install openssh-client`)
    process.exitCode = status ?? 1
  },
  releases: async () => {
    const { ready, skipped } = await prepareReleases(console.log)
    for (const { version, source, tarball } of ready) console.log(`${version}\t${source}\t${tarball}`)
    for (const { version, reason } of skipped) console.log(`${version}\tskipped\t${reason}`)
  },
  serve: async () => {
    await prepareReleases(console.log)
    const { mirror } = await startReleaseServer(releasePort)
    console.log(mirror)
  },
}

async function printStatus(): Promise<void> {
  const rows = await labStatus()
  if (rows.length === 0) console.log('no hosts; start them with: npm run lab -- up')
  for (const { host, state, systemd } of rows) {
    const { address, address6, sshPort } = labHost(host)
    const ssh = sshPort === undefined ? 'ssh through bastion' : `ssh 127.0.0.1:${sshPort}`
    console.log([host.padEnd(8), state.padEnd(8), (systemd || '-').padEnd(9), address, address6, ssh].join('  '))
  }
}

function hostNamed(name: string) {
  if (isHostName(name)) return name
  throw new LabError(`${name || 'NODE'}: unknown host; use node1 to node7 or bastion`)
}

const [name = '', ...rest] = process.argv.slice(2)
const command = commands[name]
if (command === undefined) {
  console.error(usage)
  process.exitCode = 2
} else {
  try {
    await command(rest)
  } catch (error) {
    process.exitCode = printError(error, usage)
  }
}
