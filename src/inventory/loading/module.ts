import { realpath } from 'node:fs/promises'
import { registerHooks } from 'node:module'
import { pathToFileURL, fileURLToPath } from 'node:url'

import { decodeText } from '#base/text-file.ts'
import { loadFailure } from './failure.ts'

/** Imports a TypeScript or JavaScript file of the user. Error messages call it `what`. */
export async function loadModule(
  path: string,
  what: 'inventory' | 'playbook',
): Promise<{ module: Record<string, unknown>; file: string }> {
  await (hooksRegistered ??= registerOwnHooks())
  const file = await realpath(path)
  try {
    return { module: (await import(pathToFileURL(file).href)) as Record<string, unknown>, file }
  } catch (error) {
    throw await loadFailure(file, error, what)
  }
}

/** The files of the user that a loaded module imports, also through others. Packages are not among them. */
export function importsOf(file: string): string[] {
  const seen = new Set([pathToFileURL(file).href])
  for (const url of seen) for (const imported of imports.get(url) ?? []) seen.add(imported)
  return [...seen].slice(1).map((url) => fileURLToPath(url))
}

const imports = new Map<string | undefined, string[]>()
let hooksRegistered: Promise<void> | undefined

async function registerOwnHooks(): Promise<void> {
  resolveOwnPackage()
  if (process.features.typescript === false) await stripTypesForNode()
}

/** Debian and Ubuntu build Node without type stripping. The library is large, so only such a Node loads it. */
async function stripTypesForNode(): Promise<void> {
  const { readWithoutTypes } = await import('./strip-types.ts')
  registerHooks({
    load(url, context, nextLoad) {
      const ending = /^file:[^?#]*\.([mc]?ts)([?#]|$)/.exec(url)?.[1]
      if (ending === undefined) return nextLoad(url, context)
      return { format: ending === 'cts' ? 'commonjs' : 'module', source: readWithoutTypes(url), shortCircuit: true }
    },
  })
}

/**
 * Lets inventories and playbooks import 'etcd-deploy' from any directory, also if the package is installed globally.
 * They always get the running copy, so that no class exists twice.
 *
 * Also loads their `.ts` files as modules, even if package.json has `"type": "commonjs"`, which `npm init` writes.
 * Decodes files that were saved as UTF-16, which Node cannot read.
 */
function resolveOwnPackage(): void {
  // The path is the same in the bundle: its chunks are one directory below index.js.
  const packageUrl = new URL(import.meta.url.endsWith('.ts') ? '../../index.ts' : '../index.js', import.meta.url).href
  registerHooks({
    resolve(specifier, context, nextResolve) {
      if (specifier === 'etcd-deploy')
        return {
          url: packageUrl,
          format: packageUrl.endsWith('.ts') ? 'module-typescript' : 'module',
          shortCircuit: true,
        }
      const resolved = nextResolve(specifier, context)
      if (/^file:(?!.*\/node_modules\/)/.test(resolved.url) && /^[./#]|^file:/.test(specifier))
        imports.getOrInsert(context.parentURL, []).push(resolved.url)
      const isUserFile = /^file:.*\.ts(\?|$)/.test(resolved.url) && !resolved.url.includes('/node_modules/')
      return isUserFile ? { ...resolved, format: 'module-typescript' } : resolved
    },
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context)
      if (!(loaded.source instanceof Uint8Array) || !/^file:(?!.*\/node_modules\/).*\.[mc]?[jt]s(\?|$)/.test(url))
        return loaded
      return { ...loaded, source: decodeText(loaded.source, fileURLToPath(url)) }
    },
  })
}
