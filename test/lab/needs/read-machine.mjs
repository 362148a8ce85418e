// This directory is plain JavaScript without dependencies, so that the demo can refuse a machine before it downloads anything.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { release } from 'node:os'
import { join } from 'node:path'

import { debianMissing } from './debian.mjs'

/**
 * @typedef {object} Machine
 * @property {boolean} isRoot
 * @property {string | undefined} debian `VERSION_ID`, which is empty for testing. Undefined on other systems.
 * @property {string} kernel
 * @property {boolean} hasAppArmor
 * @property {string[]} programs Those of the needed programs that are installed.
 * @property {boolean} hasCompose
 * @property {string} endpoint The address at which `docker` expects the engine.
 * @property {Answer} version The answer of `docker version`.
 * @property {Answer} info The answer of `docker info`.
 *
 * @typedef {object} Answer
 * @property {string} [error]
 * @property {{ Server?: { Components?: { Name: string }[] } | null, OperatingSystem?: string, KernelVersion?: string,
 *   SecurityOptions?: string[] | null }} [json]
 */

/** @returns {Machine} */
export function readMachine() {
  const version = askDocker('version')
  const context = docker('context', 'inspect', '--format', '{{.Endpoints.docker.Host}}')
  return {
    isRoot: process.getuid?.() === 0,
    debian: debianMissing() ? undefined : (/^VERSION_ID="(.*)"/m.exec(read('/etc/os-release'))?.[1] ?? ''),
    kernel: release(),
    hasAppArmor: read('/sys/module/apparmor/parameters/enabled').startsWith('Y'),
    programs: ['docker', 'dockerd', 'iptables', 'ip', 'apparmor_parser'].filter(isInstalled),
    hasCompose: composeProgram() !== undefined,
    endpoint: process.env['DOCKER_HOST'] || (context.status === 0 ? context.stdout.trim() : ''),
    version,
    info: version.json === undefined ? {} : askDocker('info'),
  }
}

/** Returns `docker compose`, or `docker-compose` if that plugin is missing, or undefined without both. */
export function composeProgram() {
  if (docker('compose', 'version').status === 0) return ['docker', 'compose']
  return isInstalled('docker-compose') ? ['docker-compose'] : undefined
}

/**
 * @param {string} command
 * @returns {Answer}
 */
function askDocker(command) {
  const { status, stdout, stderr, error } = docker(command, '--format', '{{json .}}')
  if (status === 0 && /^\{.*\}$/.test(stdout.trim())) return { json: JSON.parse(stdout) }
  const text = error?.message ?? (stderr.trim() || stdout.trim() || `exit code ${status}`)
  return { error: text.replaceAll(/\s*\n\s*/g, ' ') }
}

/** @param {string[]} args */
function docker(...args) {
  return spawnSync('docker', args, { encoding: 'utf8', timeout: 30_000 })
}

/** @param {string} program */
function isInstalled(program) {
  const folders = [...(process.env['PATH'] ?? '').split(':'), '/usr/sbin', '/sbin']
  return folders.some((folder) => existsSync(join(folder, program)))
}

/** @param {string} path */
function read(path) {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
