// npm runs this script in a clone, also to install from a Git URL. It must work with any Node and no dependencies.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'

import { installProblem } from './install-problem.mjs'

const { env } = process
const globalPlace = join(env['npm_config_global_prefix'] ?? '', 'lib/node_modules', env.npm_package_name ?? '')
const isTemporaryClone = env['_PACOTE_NO_PREPARE_'] !== undefined
const problem = installProblem(process.platform, process.versions.node)

if (problem !== undefined) {
  console.error(problem)
  process.exitCode = 1
} else if (isTemporaryClone && existsSync(globalPlace) && realpathSync(globalPlace) === realpathSync('.')) {
  // For a Git URL, npm starts a second npm to install the clone's dependencies. That one inherits --global, and links
  // the clone instead. The first npm would unpack the package through this link, and then delete the clone.
  unlinkSync(globalPlace)
  mkdirSync(globalPlace)
  // The first npm runs this script again, which then builds.
} else if (existsSync('node_modules/.bin/tsc')) npm('run', 'build')
// `npm ci` ends with this script, and so builds.
else npm('ci', '--include=dev', '--include=optional', '--bin-links', '--no-audit', '--no-fund')

/**
 * Runs npm for this clone, whatever the calling npm installs. stdout stays free for the answer of `npm pack`.
 * @param {string[]} args
 */
function npm(...args) {
  const ofCaller = /^npm_config_(global|location|prefix|dry_run|package_lock|allow_scripts)$/i
  const own = Object.fromEntries(Object.entries(env).filter(([name]) => !ofCaller.test(name)))
  const { status, error } = spawnSync('npm', args, { env: own, stdio: [0, 2, 2] })
  if (error !== undefined) throw error
  process.exitCode = status ?? 1
}
