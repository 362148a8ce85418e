// Takes a fresh clone to a running TypeScript file. Plain JavaScript, so that an unsuitable Node.js gets a sentence instead of a syntax error.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

import { installProblem } from '../packaging/install-problem.mjs'

const root = fileURLToPath(new URL('..', import.meta.url))

/** Returns why this machine cannot build and test the clone. */
export function cloneProblem() {
  const cannotRun = `This build of Node.js cannot run TypeScript, as the tests need: install one from https://nodejs.org.`
  return (
    installProblem(process.platform, process.versions.node) ?? (process.features.typescript ? undefined : cannotRun)
  )
}

/** Installs the dependencies if needed, which also builds. Returns false if they are still missing. */
export function install() {
  if (!isInstalled()) npm('Installing the dependencies', ['ci', '--loglevel=error', '--include=optional'])
  return isInstalled()
}

/** Builds the program if an earlier build has failed or was left out. Returns false if that fails. */
export function build() {
  return existsSync(join(root, 'dist/bundle/index.js')) || npm('Building', ['run', 'build'])
}

/**
 * Runs a TypeScript file with the arguments of this process, and returns its exit code.
 * @param {string} file
 */
export function runTypeScript(file) {
  // Ctrl-C also reaches the child, which then cleans up.
  process.on('SIGINT', () => {})
  const args = [join(root, file), ...process.argv.slice(2)]
  return spawnSync(process.execPath, args, { cwd: root, stdio: 'inherit' }).status ?? 130
}

/**
 * @param {string} what
 * @param {string[]} args
 */
function npm(what, args) {
  console.log(`${what} (npm ${args[0] === 'run' ? args.join(' ') : args[0]})`)
  return spawnSync('npm', args, { cwd: root, stdio: ['ignore', 'inherit', 'inherit'] }).status === 0
}

/** Compares the installed packages with package-lock.json. Packages for other platforms may be missing. */
function isInstalled() {
  // npm writes this file at the end of an installation.
  const installed = join(root, 'node_modules/.package-lock.json')
  if (!existsSync(installed)) return false
  const have = packages(installed)
  // With `--omit=optional`, or on a Node.js that is too old, npm installs everything but the compiled parts.
  if (!Object.keys(have).some((path) => path.startsWith('node_modules/@rolldown/binding-'))) return false
  return Object.entries(packages(join(root, 'package-lock.json')))
    .filter(([path]) => path !== '')
    .every(([path, { version, optional }]) => (path in have ? have[path]?.version === version : optional === true))
}

/**
 * @param {string} lockFile
 * @returns {Record<string, { version: string, optional?: boolean }>}
 */
function packages(lockFile) {
  return JSON.parse(readFileSync(lockFile, 'utf8')).packages
}
