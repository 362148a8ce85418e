/**
 * @import { Machine } from './read-machine.mjs'
 *
 * @typedef {object} EnginePlan
 * @property {string[]} install Packages of Debian.
 * @property {boolean} start No engine answers yet.
 * @property {string} [noRoute] Why only the published ports of the hosts are reachable. That suffices for the demo, but not for the tests.
 */

/**
 * Decides how the lab gets a Docker engine. A problem is one sentence with its fix.
 * @param {Machine} machine
 * @returns {EnginePlan | { problem: string }}
 */
export function planEngine(machine) {
  const problem = findProblem(machine)
  if (problem !== undefined) return { problem }
  const start = machine.version.json === undefined
  const noRoute = start ? undefined : whyNoRoute(machine)
  return { install: missingPackages(machine, start), start, ...(noRoute !== undefined && { noRoute }) }
}

/** @param {Machine} machine */
function findProblem({ isRoot, debian, programs, hasCompose, endpoint, version: { json, error = '' } }) {
  const canInstall = isRoot && debian !== undefined
  const install = (/** @type {string[]} */ packages) =>
    debian === undefined
      ? 'see https://docs.docker.com/get-started/get-docker/'
      : `sudo apt-get install ${packages.join(' ')}`

  if (/^(ssh|tcp):\/\/(?!(localhost|127\.[\d.]+|\[::1\])(:|$))/.test(endpoint))
    return `Docker uses the engine at ${endpoint}, but the hosts must run on this machine: unset DOCKER_HOST, or run: docker context use default`
  // Podman's own command needs no server. Docker's command may also be connected to Podman.
  if (/podman/i.test(error + JSON.stringify(json?.Server?.Components)) || (json !== undefined && !json.Server))
    return `docker is Podman here, with which the hosts are not tested: install Docker (${install(dockerPackages(debian))})`
  if (json !== undefined)
    return hasCompose || canInstall
      ? undefined
      : `Docker Compose is missing: install it (${install(['docker-compose'])})`
  if (!programs.includes('docker'))
    return canInstall
      ? undefined
      : `Docker is missing: install it (${install(dockerPackages(debian))}), and join the group docker on Linux`
  if (/permission denied/i.test(error))
    return `Docker answers "${error}": join its group with sudo usermod -aG docker $USER, then log in again`
  // The lab's own engine listens at the default socket.
  if (canInstall && ['', 'unix:///var/run/docker.sock'].includes(endpoint)) return undefined
  return `Docker answers "${error}": start Docker Desktop, or on Linux run: sudo systemctl start docker`
}

/**
 * Since Debian 13, the command `docker` has a package of its own, which `docker.io` only recommends.
 * @param {string | undefined} debian
 */
function dockerPackages(debian) {
  return ['docker.io', ...(['11', '12'].includes(debian ?? '') ? [] : ['docker-cli']), 'docker-compose']
}

/**
 * @param {Machine} machine
 * @param {boolean} start
 */
function missingPackages({ debian, programs, hasCompose, hasAppArmor }, start) {
  const lacks = (/** @type {string} */ program) => start && !programs.includes(program)
  const isMissing = {
    'docker.io': lacks('dockerd'),
    'docker-cli': lacks('docker') && dockerPackages(debian).includes('docker-cli'),
    'docker-compose': !hasCompose,
    iptables: lacks('iptables'),
    iproute2: lacks('ip'),
    // If the kernel has AppArmor, Docker builds no image without this program.
    apparmor: hasAppArmor && lacks('apparmor_parser'),
  }
  return Object.entries(isMissing).flatMap(([name, missing]) => (missing ? [name] : []))
}

/** @param {Machine} machine */
function whyNoRoute({ kernel, info: { json = {} } }) {
  const fix = 'use the Docker engine on Linux'
  if (json.SecurityOptions?.includes('name=rootless'))
    return `rootless Docker has no route to the addresses of containers: ${fix} that runs as root`
  // With WSL, Docker Desktop has the same kernel.
  if (json.OperatingSystem === 'Docker Desktop' || (json.KernelVersion ?? kernel) !== kernel)
    return `Docker runs in a virtual machine (${json.OperatingSystem}), without a route to the addresses of containers: ${fix}`
  return undefined
}
