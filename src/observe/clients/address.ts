import { isIP } from 'node:net'

/** Removes the port. Returns undefined for anything but an IP address. */
export function addressIn(endpoint: string): string | undefined {
  const address = endpoint.slice(0, 80).replaceAll(/:\d+$|[[\]]|%[^:\]]*|::ffff:(?=\d+\.)/g, '')
  return isIP(address) === 0 ? undefined : address.toLowerCase()
}
