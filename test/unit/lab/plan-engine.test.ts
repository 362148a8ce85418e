import { expect, test } from 'vitest'

import { planEngine } from '../../lab/needs/plan-engine.mjs'
import type { Machine } from '../../lab/needs/read-machine.mjs'

const working: Machine = {
  isRoot: false,
  debian: '13',
  kernel: '6.12.0',
  hasAppArmor: false,
  programs: ['docker', 'dockerd', 'iptables', 'ip'],
  hasCompose: true,
  endpoint: 'unix:///var/run/docker.sock',
  version: { json: { Server: { Components: [{ Name: 'Engine' }] } } },
  info: { json: { KernelVersion: '6.12.0', OperatingSystem: 'Debian GNU/Linux 13 (trixie)' } },
}
const empty = { programs: [], hasCompose: false, endpoint: '', version: { error: 'ENOENT' }, info: {} }
const stopped = { version: { error: 'Cannot connect to the Docker daemon' }, info: {} }
const network = ['iptables', 'iproute2']

test.for<[string, Partial<Machine>, string[], boolean]>([
  ['a working engine', {}, [], false],
  ['a new Debian 12', { ...empty, debian: '12' }, ['docker.io', 'docker-compose', ...network], true],
  ['a new Debian 13', empty, ['docker.io', 'docker-cli', 'docker-compose', ...network], true],
  [
    'an engine without its command',
    { ...empty, programs: ['dockerd', 'iptables', 'ip'], hasCompose: true },
    ['docker-cli'],
    true,
  ],
  ['a kernel with AppArmor', { ...stopped, hasAppArmor: true }, ['apparmor'], true],
  ['an engine without Compose', { hasCompose: false }, ['docker-compose'], false],
])('root on Debian installs what is missing on %s', ([, machine, install, start]) => {
  expect(planEngine({ ...working, isRoot: true, ...machine })).toEqual({ install, start })
})

test.for<[string, Partial<Machine>, RegExp]>([
  ['no Docker on Debian 13', empty, /sudo apt-get install docker.io docker-cli docker-compose\)/],
  ['no Docker elsewhere', { ...empty, isRoot: true, debian: undefined }, /docs\.docker\.com/],
  ['no Compose', { hasCompose: false }, /apt-get install docker-compose/],
  ['a stopped engine', stopped, /"Cannot connect to the Docker daemon".*systemctl start docker/],
  [
    'a stopped engine at another socket',
    { ...stopped, isRoot: true, endpoint: 'unix:///other.sock' },
    /Cannot connect/,
  ],
  [
    'no access to the socket',
    { version: { error: 'connect: permission denied' } },
    /permission denied".*usermod -aG docker/,
  ],
  ["Podman's command", { isRoot: true, version: { json: {} } }, /is Podman/],
  ['a Podman that fails', { version: { error: 'Emulate Docker CLI using podman. Error: no newuidmap' } }, /is Podman/],
  ["Podman's socket", { version: { json: { Server: { Components: [{ Name: 'Podman Engine' }] } } } }, /is Podman/],
  ['an engine on another machine', { endpoint: 'ssh://build.example.com' }, /unset DOCKER_HOST/],
])('a machine with %s gets the fix', ([, machine, fix]) => {
  expect(planEngine({ ...working, ...machine })).toEqual({ problem: expect.stringMatching(fix) })
})

test.for([
  { OperatingSystem: 'Docker Desktop', KernelVersion: working.kernel },
  { OperatingSystem: 'Ubuntu 24.04', KernelVersion: '6.8.0' },
  { SecurityOptions: ['name=seccomp', 'name=rootless'] },
])('the demo may use an engine with %o, but the tests cannot', (json) => {
  const noRoute: unknown = expect.stringContaining('route to the addresses of containers')
  expect(planEngine({ ...working, info: { json } })).toEqual({ install: [], start: false, noRoute })
})
