import { createHash } from 'node:crypto'
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { sourceHash } from '../test/gate/where-run.ts'
import { mustRun, run } from '../test/lab/process.ts'
import { architectures, type Architecture } from './architectures.ts'
import { downloadNode, nodeComponent } from './node-runtime.ts'
import { npmComponent, sbomText, type Component } from './sbom.ts'
import { packForSystem, type Described } from './system-package.ts'
import { typePackages, writeTree } from './tree.ts'

// Writes all files of a release to packages/: the npm package, and those for machines without Node.js.
const repository = join(import.meta.dirname, '..')
const about = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')) as Described
const packages = join(repository, 'packages')
const work = mkdtempSync(join(tmpdir(), 'etcd-deploy-package-'))
const npmPackage = join(packages, `${about.name}-${about.version}.tgz`)
try {
  if ((await run('go', ['version'])).code !== 0) throw new Error('Go is missing; it packs the .deb and the .rpm')
  // Equal sources become equal packages.
  const time = (await mustRun('git', ['log', '-1', '--format=%ct'], { cwd: repository })).trim()
  rmSync(packages, { recursive: true, force: true })
  mkdirSync(packages)
  console.log('build')
  await mustRun('npm', ['pack', '--pack-destination', packages], { cwd: repository })
  for (const architecture of Object.keys(architectures) as Architecture[]) await packAll(architecture, time)
  writeSboms()
  const sums = readdirSync(packages).map((file) => `${sha256(join(packages, file))}  ${file}\n`)
  writeFileSync(join(packages, 'SHA256SUMS'), sums.join(''))
  // The tests refuse packages of an older program.
  writeFileSync(join(packages, '.program'), sourceHash())
  console.log(`packages/:\n${sums.join('')}`)
} finally {
  rmSync(work, { recursive: true, force: true })
}

async function packAll(architecture: Architecture, time: string): Promise<void> {
  const name = `${about.name}-${about.version}-linux-${architecture}`
  const tree = join(work, name)
  console.log(`${architecture}: tar.gz`)
  await writeTree(tree, { architecture, npmPackage, node: await downloadNode(architecture, work) })
  // man looks beside each directory of the PATH. Only the archive needs this link.
  symlinkSync('dist/man', join(tree, 'man'))
  // The umask of this user may close files to all others.
  await mustRun('chmod', ['-R', 'u=rwX,go=rX', tree])
  await mustRun('find', [tree, '-exec', 'touch', '-h', '-d', `@${time}`, '{}', '+'])
  const sameForAll = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner']
  await mustRun('tar', [...sameForAll, '-I', 'gzip -n', '-cf', join(packages, `${name}.tar.gz`), '-C', work, name])
  unlinkSync(join(tree, 'man'))
  for (const format of ['deb', 'rpm'] as const) {
    console.log(`${architecture}: ${format}`)
    await packForSystem(format, { tree, architecture, about, time: Number(time), folder: packages })
  }
}

/** One for the npm package, and one for all packages with Node.js. */
function writeSboms(): void {
  const name = join(packages, `${about.name}-${about.version}`)
  const ofBundle = join(repository, 'dist/bundle/sbom.cdx.json')
  copyFileSync(ofBundle, `${name}.cdx.json`)
  const { components } = JSON.parse(readFileSync(ofBundle, 'utf8')) as { components: Component[] }
  const types = typePackages.map((each) => npmComponent(join(repository, 'node_modules', each)))
  writeFileSync(`${name}-linux.cdx.json`, sbomText([...components, ...types, nodeComponent]))
}

function sha256(file: string): string {
  return createHash('sha256').update(readFileSync(file)).digest('hex')
}
