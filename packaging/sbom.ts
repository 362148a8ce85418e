import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import type { Plugin } from 'rolldown'

import { bundledPackages } from './third-party-licenses.ts'

/** A piece of software in the format CycloneDX. */
export interface Component {
  type: 'application' | 'library'
  name: string
  version: string
  purl: string
  licenses?: { expression: string }[]
}

/** Writes the list of the software in the bundle beside it. `npm sbom` would list the tools for development too, or nothing. */
export function sbomOfBundle(fileName: string): Plugin {
  return {
    name: 'list of the software',
    generateBundle(_, bundle) {
      const components = bundledPackages(bundle).map(npmComponent)
      this.emitFile({ type: 'asset', fileName, source: sbomText(components) })
      for (const [name, content] of Object.entries(auditProject(components)))
        this.emitFile({ type: 'asset', fileName: `audit/${name}`, source: JSON.stringify(content, undefined, 2) })
    },
  }
}

/** `npm audit` cannot look into a bundle. So each installation has a project that depends on exactly its libraries. */
function auditProject(components: readonly Component[]): Record<string, object> {
  const dependencies: Record<string, string> = {}
  const packages: Record<string, object> = { '': { dependencies } }
  for (const { name, version } of components) {
    // A second version of a library needs an alias.
    const alias = Object.hasOwn(dependencies, name) ? `${name}-${version}` : name
    dependencies[alias] = alias === name ? version : `npm:${name}@${version}`
    packages[`node_modules/${alias}`] = { name, version }
  }
  return { 'package.json': { private: true, dependencies }, 'package-lock.json': { lockfileVersion: 3, packages } }
}

/** Contains no time, and a serial number that follows from the content, so that equal sources become equal packages. */
export function sbomText(all: readonly Component[]): string {
  const components = [...new Map(all.map((each) => [each.purl, each])).values()]
  const component: Component = { ...npmComponent(join(import.meta.dirname, '..')), type: 'application' }
  const content = { version: 1, metadata: { component }, components }
  const hash = createHash('sha256').update(JSON.stringify(content)).digest('hex')
  const uuid = hash.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, '$1-$2-8$3-8$4-$5')
  const head = { bomFormat: 'CycloneDX', specVersion: '1.5', serialNumber: `urn:uuid:${uuid}` }
  return `${JSON.stringify({ ...head, ...content }, undefined, 2)}\n`
}

interface Manifest {
  name: string
  version: string
  license?: unknown
  /** The form of older packages. */
  licenses?: { type?: string }[]
}

export function npmComponent(directory: string): Component {
  const { name, version, license, licenses } = JSON.parse(
    readFileSync(join(directory, 'package.json'), 'utf8'),
  ) as Manifest
  const expression = typeof license === 'string' ? license : licenses?.[0]?.type
  return {
    type: 'library',
    name,
    version,
    purl: `pkg:npm/${name.replace('@', '%40')}@${version}`,
    ...(expression !== undefined && { licenses: [{ expression }] }),
  }
}
