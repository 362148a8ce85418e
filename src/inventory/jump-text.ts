import { loginProblem } from './names.ts'
import { sshHostProblem } from './network/address.ts'

export interface JumpText {
  user?: string
  host: string
  port?: number
}

/** Parses `user@host:port`, `[fd00::1]:22` or `fd00::1`, like one hop in OpenSSH's ProxyJump. */
export function parseJump(text: string): JumpText {
  const at = text.lastIndexOf('@')
  const user = at === -1 ? undefined : text.slice(0, at)
  const hostAndPort = text.slice(at + 1)
  const [, bracketed, plain, port] = /^(?:\[([^\]]*)\]|([^:]*))(?::(\d{1,5}))?$/.exec(hostAndPort) ?? []
  const host = bracketed ?? plain ?? hostAndPort
  return { host, ...(user === undefined ? {} : { user }), ...(port === undefined ? {} : { port: Number(port) }) }
}

export function jumpProblem(text: string): string | undefined {
  if (text.includes(',')) return 'write several jump hosts as a list, nearest first'
  const { user, host, port } = parseJump(text)
  if (port !== undefined && (port < 1 || port > 65535)) return `${port} is not a port: 1 to 65535`
  return sshHostProblem(host) ?? (user === undefined ? undefined : loginProblem(user))
}
