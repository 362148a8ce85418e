// Plain JavaScript that any Node runs, before the dependencies are installed.

/**
 * Returns why this clone cannot be built, in one sentence with the fix.
 * @param {string} platform
 * @param {string} version The version of the Node that runs npm.
 */
export function installProblem(platform, version) {
  if (platform === 'win32')
    return "etcd-deploy does not run on Windows itself: use WSL 2 (wsl --install), with the clone on WSL's own disk."
  if (Number.parseInt(version, 10) >= 26) return undefined
  return `This clone needs Node.js 26 or newer, but this is ${version}: install a current one from https://nodejs.org.`
}
