/** `address:port`, with brackets for IPv6. */
export function socketAddressText({ address, port }: { address: string; port: number }): string {
  return `${address.includes(':') ? `[${address}]` : address}:${port}`
}
