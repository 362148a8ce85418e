import crypto, { hash, X509Certificate } from 'node:crypto'
import fs from 'node:fs'
import { enableCompileCache, registerHooks, syncBuiltinESMExports, type ResolveFnOutput } from 'node:module'
import { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import timers from 'node:timers/promises'
import { pathToFileURL } from 'node:url'

/** The modules of src/ whose exports those in stand-ins/ replace. All other code is the real one. */
const standIns = {
  'base/shell-file.ts': 'shell-file.ts',
  'binaries/get.ts': 'binaries.ts',
  'features/past/read-snapshot.ts': 'read-snapshot.ts',
  'host/connect.ts': 'connect.ts',
  'observe/network/tls-endpoints.ts': 'wires.ts',
  'observe/parse/host.ts': 'read-host.ts',
  'snapshots/download.ts': 'download.ts',
  'ui/ask.ts': 'ask.ts',
}

/** The time of this process. The date is that of a world, and may go back. `skippedMs` only grows. */
export const clock = { of: { nowMs: 0 }, skippedMs: 0 }

/**
 * Cuts this process off from the network, the real time and the user's files, and enters an empty directory for the
 * controller. Call it before anything of src/ is imported.
 */
export function isolate(): void {
  enableCompileCache()
  const home = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'etcd-deploy-simulation-')))
  process.on('exit', () => fs.rmSync(home, { recursive: true, force: true }))
  process.umask(0o077)
  process.env = { HOME: home, USER: 'user', NO_COLOR: '1', ROOT_PASSWORD: 'password of the simulation' }
  fs.mkdirSync(join(home, 'controller'))
  process.chdir(join(home, 'controller'))
  // No question may wait for the terminal.
  for (const stream of [process.stdin, process.stdout, process.stderr]) stream.isTTY = false
  Socket.prototype.connect = function (this: Socket) {
    return this.destroy(new Error('the simulation has no network'))
  }
  fs.fsyncSync = () => {}
  useClock()
  cacheSignatures()
  cheapenScrypt()
  syncBuiltinESMExports()
  replaceModules(pathToFileURL(home).href)
}

function useClock(): void {
  const now = (): number => clock.of.nowMs
  globalThis.Date = new Proxy(Date, {
    construct: (real, args) => Reflect.construct(real, args.length === 0 ? [now()] : args) as Date,
    get: (real, key) => (key === 'now' ? now : (Reflect.get(real, key) as unknown)),
  })
  // Deadlines must pass, and a cache of one command must have expired for the next.
  const elapsed = performance.now.bind(performance)
  performance.now = () => elapsed() + clock.skippedMs
  timers.setTimeout = <T>(ms = 0, value?: T, options?: { signal?: AbortSignal | undefined }) => {
    clock.of.nowMs += ms
    clock.skippedMs += ms
    return timers.setImmediate(value, options)
  }
}

/** Commands and model verify the same few certificates all the time. */
function cacheSignatures(): void {
  const { verify } = X509Certificate.prototype
  const verdicts = new Map<string, boolean>()
  X509Certificate.prototype.verify = function (this: X509Certificate, key) {
    const pair = this.fingerprint + JSON.stringify(key.export({ format: 'jwk' }))
    const verdict = verdicts.get(pair) ?? verify.call(this, key)
    verdicts.set(pair, verdict)
    return verdict
  }
}

/** At its real cost, the hash of root's password would take longer than the rest of a command. */
function cheapenScrypt(): void {
  const scrypt = (password: string, salt: string, length: number, done: (error: null, key: Buffer) => void): void =>
    done(null, crypto.scryptSync(password, salt, length, { cost: 2 }))
  Object.assign(crypto, { scrypt })
}

function replaceModules(home: string): void {
  const urlOf = (path: string): string => new URL(path, import.meta.url).href
  const replaced = new Map(
    Object.entries(standIns).map(([real, standIn]) => [urlOf(`../../src/${real}`), urlOf(`stand-ins/${standIn}`)]),
  )
  // Each command imports its modules again.
  const resolved = new Map<string, ResolveFnOutput>()
  registerHooks({
    resolve(specifier, context, next) {
      const request = `${context.parentURL} ${specifier} ${[...context.conditions].join()}`
      const resolution = resolved.get(request) ?? { ...next(specifier, context), shortCircuit: true }
      resolved.set(request, resolution)
      if (!resolution.url.startsWith(`${home}/`)) return resolution
      // Node runs a module once, but the inventory differs from state to state.
      return { ...resolution, url: `${resolution.url}?${hash('sha1', fs.readFileSync(new URL(resolution.url)))}` }
    },
    load(url, context, next) {
      const standInUrl = replaced.get(url)
      if (standInUrl === undefined) return next(url, context)
      const names = fs.readFileSync(new URL(standInUrl), 'utf8').match(/(?<=^export (function|const) )\w+/gm)
      const source = `export * from ${JSON.stringify(`${url}?real`)}; export { ${names?.join()} } from ${JSON.stringify(standInUrl)}`
      return { format: 'module', source, shortCircuit: true }
    },
  })
}
