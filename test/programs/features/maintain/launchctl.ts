// Imitates launchctl. A loaded job is a file in $HOME/loaded, and `bootstrap` runs the job to its end.
import { spawnSync } from 'node:child_process'
import { existsSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'

const [verb, target = '', plist = ''] = process.argv.slice(2)
const folder = join(process.env['HOME'] ?? '', 'loaded')
const loaded = join(folder, target.split('/')[2] ?? basename(plist, '.plist'))
const signs: Record<string, string> = { amp: '&', lt: '<', gt: '>' }
const plain = (text = ''): string => text.replaceAll(/&(\w+);/g, (_, name: string) => signs[name] ?? '')

if (verb === 'print') process.exit(existsSync(loaded) ? 0 : 113)
if (verb === 'bootout') rmSync(loaded, { force: true })
if (verb === 'bootstrap') {
  if (existsSync(loaded)) process.exit(5)
  writeFileSync(loaded, '')
  const text = readFileSync(plist, 'utf8')
  const part = (key: string): string => new RegExp(`<key>${key}</key><(\\w+)>([^]*?)</\\1>`).exec(text)?.[2] ?? ''
  const [program = '', ...args] = [...part('ProgramArguments').matchAll(/<string>([^<]*)</g)].map(([, each]) =>
    plain(each),
  )
  const variables = [...part('EnvironmentVariables').matchAll(/<key>(\w+)<\/key><string>([^<]*)</g)]
  const env = { SSH_AUTH_SOCK: '/agent', ...Object.fromEntries(variables.map(([, key, each]) => [key, plain(each)])) }
  const outputs = ['StandardOutPath', 'StandardErrorPath'].map((key) => openSync(plain(part(key)), 'a'))
  spawnSync(program, args, { env, cwd: '/', stdio: ['ignore', ...outputs] })
}
