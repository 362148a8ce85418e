import type { Sans } from './sans.ts'

/** Whether a TLS client accepts these names for a host. A wildcard stands for exactly one label. */
export function namesHost({ dnsNames, ipAddresses }: Sans, host: string): boolean {
  const wildcard = host.replace(/^[^.]+\./, '*.')
  return ipAddresses.includes(host) || dnsNames.some((name) => [host, wildcard].includes(name.toLowerCase()))
}
