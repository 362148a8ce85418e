const defaultPort = { client: 2379, peer: 2380 }

/** What to do instead of a second client or peer port: the inventory has one port of each kind. */
export function insteadOfPorts(kind: 'client' | 'peer', ports: readonly number[]): string {
  const main = ports.includes(defaultPort[kind]) ? defaultPort[kind] : (ports[0] ?? defaultPort[kind])
  const redirects = ports
    .filter((port) => port !== main)
    .map((port) => `iptables -t nat -A PREROUTING -p tcp --dport ${port} -j REDIRECT --to-ports ${main}`)
  const portAdvice = main === defaultPort[kind] ? '' : `set \`nodes.NAME.${kind}.port\` to ${main}; `
  return `a member has only one ${kind} port; ${portAdvice}redirect other ports in the firewall of each host: ${redirects.join('; ')}`
}

/** Returns undefined if the URLs have one port, or if the value is not a list of URLs. */
export function insteadOfUrls(kind: 'client' | 'peer', value: unknown): string | undefined {
  const urls: unknown[] = typeof value === 'string' ? value.split(',') : Array.isArray(value) ? value : []
  const ports = urls.flatMap((url) => /:(\d{1,5})\/?\s*$/.exec(String(url))?.[1] ?? []).map(Number)
  const different = [...new Set(ports)]
  return different.length > 1 ? insteadOfPorts(kind, different) : undefined
}
