/** Checks that a host's URL is safe in a suggested command. A URL parser accepts quotes and `;` in a host name. */
export function isPlainUrl(text: string): boolean {
  return /^[a-z]{1,10}:[\w.:/@+[\]-]{1,500}$/i.test(text) && socketAddressIn(text) !== undefined
}

/** Accepts only a URL with a plain address, because the address may end up in an inventory or in ssh's arguments. */
export function socketAddressIn(text: string): { address: string; port: number } | undefined {
  if (!URL.canParse(text)) return undefined
  const { hostname, port, protocol } = new URL(text)
  if (!/^(?!-)[\w.:[\]-]{0,254}$/.test(hostname)) return undefined
  const standardPort = protocol === 'https:' ? 443 : 80
  return { address: hostname.replaceAll(/[[\]]/g, ''), port: port === '' ? standardPort : Number(port) }
}
