export type Edge = readonly [from: string, to: string]

/** Returns one circle for each edge that closes one in a search in depth. Each ends with the name that it begins with. */
export function circles(edges: readonly Edge[]): string[][] {
  const edgesFrom = Map.groupBy(edges, ([from]) => from)
  const done = new Set<string>()
  const cycles: string[][] = []
  const visit = (name: string, path: readonly string[]): void => {
    if (path.includes(name)) return void cycles.push([...path.slice(path.indexOf(name)), name])
    if (done.has(name)) return
    for (const next of new Set(edgesFrom.get(name)?.map(([, to]) => to))) visit(next, [...path, name])
    done.add(name)
  }
  for (const name of edgesFrom.keys()) visit(name, [])
  return cycles
}
