import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'

import { createFile } from '#base/durable-files.ts'

/**
 * The file through which editors find the types of an inventory. It was already correct (`there`), has been written
 * (`written`), or needs the steps in `advice` (`lacking`).
 */
export interface EditorHelp {
  kind: 'there' | 'written' | 'lacking'
  file: string
  /** The steps that are left for the user. */
  advice?: string
}

/**
 * If npm has installed this program, editors find its types through a package.json. Writes one, and advises the user to
 * add etcd-deploy to it. The file cannot list that dependency itself: no registry has the package, so the installation
 * would fail or fetch a stranger's package.
 */
export function addOwnDependency(folder: string, version: string): Promise<EditorHelp> {
  const install = `npm install --save-dev PATH/etcd-deploy-${version}.tgz, the file from which you installed etcd-deploy; ${gitignoreAdvice}`
  return addFile(folder, 'package.json', {
    providesTypes: dependsOnUs,
    lacking: (file) => `run in ${dirname(file)}: ${install}`,
    content: { private: true, type: 'module' },
    advice: `run beside the inventory: ${install}`,
  })
}

interface EditorFile {
  /** Whether an existing file with this text already lets editors find the types. */
  providesTypes(text: string): boolean
  /** Describes what an existing file lacks. */
  lacking(file: string): string
  /** The JSON of a new file. `advice` has the steps that are left after writing it. */
  content: unknown
  advice?: string
}

/** Writes the file beside the inventory if there is none. It never changes an existing one. */
async function addFile(
  folder: string,
  name: string,
  { providesTypes, lacking, content, advice }: EditorFile,
): Promise<EditorHelp> {
  const existingFiles = findUpwards(folder, name)
  for (const file of existingFiles) if (providesTypes(await readFile(file, 'utf8'))) return { kind: 'there', file }
  const [nearest] = existingFiles
  if (nearest !== undefined) return { kind: 'lacking', file: nearest, advice: lacking(nearest) }
  const file = join(folder, name)
  createFile({ path: file, content: `${JSON.stringify(content, undefined, 2)}\n`, publicMode: 0o666 })
  return { kind: 'written', file, ...(advice !== undefined && { advice }) }
}

const gitignoreAdvice = 'if you use git, add node_modules/ to .gitignore (pki/ and .etcd-deploy/ contain their own)'

/** Finds this file in the directory and, within a git repository, in its parents. */
function findUpwards(folder: string, name: string): string[] {
  const folders = withParents(folder)
  const root = folders.findIndex((each) => existsSync(join(each, '.git')))
  return folders
    .slice(0, root === -1 ? 1 : root + 1)
    .map((each) => join(each, name))
    .filter((file) => existsSync(file))
}

function withParents(folder: string): string[] {
  return dirname(folder) === folder ? [folder] : [folder, ...withParents(dirname(folder))]
}

/** Whether this package.json is etcd-deploy's own or depends on it. Invalid JSON counts as no. */
function dependsOnUs(text: string): boolean {
  try {
    const { name, dependencies, devDependencies } = JSON.parse(text) as Record<string, unknown>
    return name === 'etcd-deploy' || [dependencies, devDependencies].some(listsEtcdDeploy)
  } catch {
    return false
  }
}

function listsEtcdDeploy(dependencies: unknown): boolean {
  return typeof dependencies === 'object' && dependencies !== null && 'etcd-deploy' in dependencies
}

/** Returns the directory of an installation with its own Node.js, or undefined if npm has installed this program. */
export function ownInstallation(node = process.execPath): string | undefined {
  // Such an installation has its Node.js three levels below its own directory.
  const home = dirname(dirname(dirname(node)))
  return existsSync(join(home, typesFile)) ? home : undefined
}

const typesFile = 'dist/src/index.d.ts'

/** Writes a tsconfig.json with the path of the types, for an installation that has its own Node.js. */
export function addInstalledTypes(home: string, folder: string): Promise<EditorHelp> {
  const paths = { 'etcd-deploy': [join(home, typesFile)] }
  const compilerOptions = {
    target: 'es2024',
    module: 'preserve',
    strict: true,
    noEmit: true,
    allowImportingTsExtensions: true,
    paths,
    typeRoots: [join(home, 'node_modules/@types')],
    types: ['node'],
  }
  return addFile(folder, 'tsconfig.json', {
    providesTypes: (text) => text.includes('"etcd-deploy"'),
    lacking: (file) => `add "paths": ${JSON.stringify(paths)} to the compilerOptions in ${file}`,
    content: { compilerOptions },
  })
}
