/**
 * Since version 15, macOS lets only permitted apps connect to the local network. For the others, a connection fails as
 * if the host were down. `code` is that of the connection's error.
 */
export function localNetworkHints(code: string | undefined): string[] {
  return process.platform === 'darwin' && code === 'EHOSTUNREACH'
    ? [
        'macOS may block the connection: allow your terminal app in System Settings > Privacy & Security > Local Network',
      ]
    : []
}
