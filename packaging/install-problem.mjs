// Plain JavaScript that any Node runs, before the dependencies are installed.

/**
 * Returns why the dependencies cannot be installed, in one sentence with the fix. npm silently omits the compiled parts of the build
 * tools if their `engines` do not fit its own Node.
 * @param {string} platform
 * @param {string} version The version of the Node that runs npm.
 */
export function installProblem(platform, version) {
  if (platform === 'win32')
    return "etcd-deploy does not run on Windows itself: use WSL 2 (wsl --install), with the clone on WSL's own disk."
  const [major = 0, minor = 0] = version.split('.').map(Number)
  if ((major === 20 && minor >= 19) || (major === 22 && minor >= 12) || major > 22) return undefined
  return `This clone needs Node.js 20.19 or a later 20, or 22.12 or newer, but this is ${version}: install a current one from https://nodejs.org.`
}

/** In a script of npm, `node` may already be the one of the dependencies. */
export function nodeOfNpm() {
  return /\bnode\/v([\d.]+)/.exec(process.env['npm_config_user_agent'] || '')?.[1] || process.versions.node
}
