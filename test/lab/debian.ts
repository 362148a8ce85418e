import { run } from './process.ts'

export { debianKeyring, debianMissing } from './needs/debian.mjs'

const publicMirror = 'http://deb.debian.org/debian'

/** Returns the Debian mirror of this machine's apt settings, because a local mirror is often the only reachable one. */
export function debianMirror(): Promise<string> {
  return readMirror('', publicMirror)
}

/** The suites that get updates besides their point releases. Docker's images have these updates. */
const updatedSuites = ['bookworm', 'trixie']

export function hasUpdates(suite: string): boolean {
  return updatedSuites.includes(suite)
}

/** Returns a mirror and a suite for each source that Docker's image of this suite has. */
export async function debianSources(suite: string): Promise<string[]> {
  const mirror = await debianMirror()
  if (!hasUpdates(suite)) return [`${mirror} ${suite}`]
  const security = await readMirror('-security', `${publicMirror}-security`)
  return [`${mirror} ${suite}`, `${mirror} ${suite}-updates`, `${security} ${suite}-security`]
}

async function readMirror(suffix: string, otherwise: string): Promise<string> {
  const { stdout } = await run('apt-get', [
    'indextargets',
    '--format',
    '$(REPO_URI) $(RELEASE)',
    'Created-By: Packages',
  ])
  const suites = new RegExp(`^(bullseye|bookworm|trixie|forky|sid|stable|testing|unstable)${suffix}$`)
  const rows = stdout.split('\n').map((line) => line.split(' '))
  const uri = rows.find(([, release]) => suites.test(release ?? ''))?.[0]
  return (uri ?? otherwise).replace(/\/$/, '')
}

/** debootstrap downloads with wget, which does not use apt's proxy setting. */
export async function debianProxy(): Promise<string | undefined> {
  const { stdout } = await run('apt-config', ['shell', 'proxy', 'Acquire::http::Proxy'])
  return /^proxy='(.+)'/.exec(stdout)?.[1]
}
