import { pluralOf, stemOf } from './layout.ts'

/**
 * Finds the directory of a resource that is written as in kubectl, such as `nodes/`, `apps/deployments/shop/` or
 * `services/shop/`. `path` and `resources` lack the root.
 */
export function pathInEtcd(path: string, resources: Iterable<string>): string | undefined {
  const parts = path.split('/')
  const known = new Map([...resources].map((resource) => [stemOf(pluralOf(resource)), resource]))
  // The first part may be an API group.
  for (const index of [0, 1]) {
    const [name = ''] = (parts[index] ?? '').split('.')
    const resource = known.get(stemOf(abbreviations.get(name) ?? name))
    if (resource === undefined) continue
    return path.startsWith(`${resource}/`) ? undefined : `${resource}/${parts.slice(index + 1).join('/')}`
  }
  return undefined
}

const abbreviations = new Map(
  Object.entries({
    cm: 'configmaps',
    crd: 'customresourcedefinitions',
    crds: 'customresourcedefinitions',
    deploy: 'deployments',
    ns: 'namespaces',
    pv: 'persistentvolumes',
    pvc: 'persistentvolumeclaims',
    sts: 'statefulsets',
    svc: 'services',
  }),
)
