import { run } from './process.ts'

export { debianKeyring, debianMissing } from './needs/debian.mjs'

const publicMirror = 'http://deb.debian.org/debian'

/** Returns the Debian mirror of this machine's apt settings, because a local mirror is often the only reachable one. */
export async function debianMirror(): Promise<string> {
  const { stdout } = await run('apt-get', [
    'indextargets',
    '--format',
    '$(REPO_URI) $(RELEASE)',
    'Created-By: Packages',
  ])
  const suites = /^(bullseye|bookworm|trixie|forky|sid|stable|testing|unstable)$/
  const rows = stdout.split('\n').map((line) => line.split(' '))
  const uri = rows.find(([, release]) => suites.test(release ?? ''))?.[0]
  return (uri ?? publicMirror).replace(/\/$/, '')
}

/** debootstrap downloads with wget, which does not use apt's proxy setting. */
export async function debianProxy(): Promise<string | undefined> {
  const { stdout } = await run('apt-config', ['shell', 'proxy', 'Acquire::http::Proxy'])
  return /^proxy='(.+)'/.exec(stdout)?.[1]
}
