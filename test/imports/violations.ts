import { posix } from 'node:path'

import { circles, type Edge } from './circles.ts'
import type { Import } from './read.ts'
import { layers, opensState, playbookFolders } from './rules.ts'

/** Returns one line for each import that breaks a rule, and for each circle. Types may form circles. */
export function violations(imports: readonly Import[]): string[] {
  const loads = imports.flatMap(({ file, target, isType }): Edge[] =>
    target === undefined || isType ? [] : [[file, target]],
  )
  const betweenFeatures = loads.flatMap(([file, target]): Edge[] => {
    const from = featureOf(file)
    const to = featureOf(target)
    return from === undefined || to === undefined || from === to ? [] : [[from, to]]
  })
  return [
    ...imports.flatMap((each) => {
      const rule = brokenRule(each)
      return rule === undefined ? [] : [`${each.file}:${each.line} imports ${each.target ?? each.specifier}: ${rule}`]
    }),
    ...circles(betweenFeatures).map((circle) => `a circle of features: ${circle.join(' → ')}`),
    ...circles(loads).map((circle) => `a circle of files: ${circle.join(' → ')}`),
  ]
}

function brokenRule({ file, specifier, target, isType }: Import): string | undefined {
  if (playbookFolders.some((folder) => isIn(file, folder))) return brokenPlaybookRule(file, specifier)
  const name = file.split('/')[1] ?? ''
  const layer = layers[name]
  if (layer === undefined) return `src/${name} has no row in test/imports/rules.ts`
  const { imports = [], types = [], packages = [] } = layer
  if (target === undefined) {
    const isAllowed = specifier.startsWith('node:') || packages.some((each) => isIn(specifier, each))
    return isAllowed ? undefined : `${name} may not import this package`
  }
  const isAmong = (...paths: readonly string[]): boolean => paths.some((path) => isIn(target, posix.join('src', path)))
  if (isAmong(opensState) && name !== 'state' && !isType) return 'only src/state opens stored state: use session.state'
  const from = featureOf(file)
  const to = featureOf(target)
  if (from !== undefined && isAmong('features') && to !== from)
    return to !== undefined && isAmong(`features/${to}/api.ts`)
      ? undefined
      : "a feature imports another only through that one's api.ts"
  if (isAmong(name, 'base', ...imports) || (isType && isAmong(...types))) return undefined
  return isAmong(...types) ? `${name} may import only its types` : `${name} may not import it`
}

/** Users copy up.ts and the examples to places where only the package can be imported. */
function brokenPlaybookRule(file: string, specifier: string): string | undefined {
  if (specifier === 'etcd-deploy') return undefined
  if (file === 'playbooks/up.ts' || isIn(file, 'docs/examples')) return 'users copy it, so it imports only etcd-deploy'
  return /^#(features|steps)\//.test(specifier) ? undefined : 'a playbook imports only etcd-deploy, features and steps'
}

function featureOf(file: string): string | undefined {
  return /^src\/features\/([^/]+)\//.exec(file)?.[1]
}

function isIn(path: string, fileOrFolder: string): boolean {
  return path === fileOrFolder || path.startsWith(`${fileOrFolder}/`)
}
