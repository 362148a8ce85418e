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
 * For an installation by npm: a package.json to which the user adds etcd-deploy. No registry has the package, so a
 * dependency on its version could not be installed, or would install the package of a stranger.
 */
export function addOwnDependency(folder: string, version: string): Promise<EditorHelp> {
  const install = `npm install --save-dev PATH/etcd-deploy-${version}.tgz, the file from which you installed etcd-deploy; ${ignored}`
  return addFile(folder, 'package.json', {
    leads: dependsOnUs,
    lacking: (file) => `run in ${dirname(file)}: ${install}`,
    content: { private: true, type: 'module' },
    advice: `run beside the inventory: ${install}`,
  })
}

interface EditorFile {
  /** Whether this text leads editors to the types already. */
  leads(text: string): boolean
  /** Describes what an existing file lacks. */
  lacking(file: string): string
  content: unknown
  advice?: string
}

/** Writes the file beside the inventory if there is none. It never changes an existing one. */
async function addFile(
  folder: string,
  name: string,
  { leads, lacking, content, advice }: EditorFile,
): Promise<EditorHelp> {
  const found = placesAbove(folder, name)
  for (const file of found) if (leads(await readFile(file, 'utf8'))) return { kind: 'there', file }
  const [nearest] = found
  if (nearest !== undefined) return { kind: 'lacking', file: nearest, advice: lacking(nearest) }
  const file = join(folder, name)
  createFile({ path: file, content: `${JSON.stringify(content, undefined, 2)}\n`, mode: 0o666 })
  return { kind: 'written', file, ...(advice !== undefined && { advice }) }
}

const ignored = 'if you use git, add node_modules/ to .gitignore (pki/ and .etcd-deploy/ contain their own)'

/** Finds this file in the directory and, within a git repository, in its parents. */
function placesAbove(folder: string, name: string): string[] {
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

/** Returns false if the file is no valid JSON. */
function dependsOnUs(text: string): boolean {
  try {
    const { name, dependencies, devDependencies } = JSON.parse(text) as Record<string, unknown>
    return name === 'etcd-deploy' || [dependencies, devDependencies].some(has)
  } catch {
    return false
  }
}

function has(dependencies: unknown): boolean {
  return typeof dependencies === 'object' && dependencies !== null && 'etcd-deploy' in dependencies
}

/** Returns the directory of an installation with its own Node.js, or undefined if npm has installed this program. */
export function ownInstallation(node = process.execPath): string | undefined {
  const home = dirname(dirname(dirname(node)))
  return existsSync(join(home, typesFile)) ? home : undefined
}

const typesFile = 'dist/src/index.d.ts'

/** For such an installation: a tsconfig.json with the path of the types. */
export function addTypesOf(home: string, folder: string): Promise<EditorHelp> {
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
    leads: (text) => text.includes('"etcd-deploy"'),
    lacking: (file) => `add "paths": ${JSON.stringify(paths)} to the compilerOptions in ${file}`,
    content: { compilerOptions },
  })
}
