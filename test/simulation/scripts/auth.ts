import { serves } from '../model/etcd.ts'
import { readFileContent, entriesOf, installFiles, remove, textOf } from '../model/files.ts'
import { hashOf, matches } from '../model/passwords.ts'
import { stopUnit } from '../model/service.ts'
import type { Auth } from '../model/store.ts'
import { header } from './ask-etcd.ts'
import { linesOf, noAnswer, takeAccess, type Call, type Models } from './call.ts'
import { passwordIn } from './log-in.ts'
import { request } from './membership.ts'
import { start, takeMember } from './start-and-stop.ts'

/** The scripts for etcd's users, and for the password of root on the hosts. */
export const authenticating: Models = {
  'steps/login/install-login.sh': ({ machine, files, args: [, password = '', previous = ''] }) => {
    const old = machine.files.get(password)
    if (old !== undefined) machine.files.set(previous, old)
    installFiles(machine, files)
  },
  'rm -f -- "$2" "$2.previous" "$3"; rmdir -- "$1" 2>/dev/null || :': ({ machine, args }) => {
    const [directory = '', password = '', program = ''] = args
    remove(machine, password, `${password}.previous`, program)
    if (entriesOf(machine, directory).length === 0) remove(machine, directory)
  },
  '[ ! -f "$1" ] || cat -- "$1"': ({ machine, args }) => textOf(machine, args[0]),
  'login/lend.sh': ({ loan, files, args: [folder, program = ''] }) => {
    for (const file of files) loan.files.set(file.path, readFileContent(file).toString())
    loan.files.set(`${folder}/etcdctl-as-root`, program)
  },
  'steps/login/reset-root-password.sh': async (call) => {
    const { world, machine } = call
    const [, , , , passwordPath] = call.args.splice(0, 5)
    const member = takeMember(call)
    stopUnit(call, machine, member.service)
    const auth = withPassword(world.etcd.store.auth, 'root', passwordIn(textOf(machine, passwordPath)))
    world.etcd.store = { ...world.etcd.store, auth }
    await start(member)
  },
  // The model never interrupts a reset.
  'steps/start-after-reset.sh': () => {},
  'features/auth/users/read-auth.sh': readAuth,
  'features/auth/users/request.sh': (call) => changeAuth(call, (auth) => afterRequest(auth, call.args)),
  'features/auth/users/set-password.sh': (call) => {
    const [mode, , user = ''] = call.args.slice(6)
    const password = passwordIn(call.files.map(readFileContent).join('')) || 'not kept'
    const isSame = mode === 'on' && matches(password, call.world.etcd.store.auth.users[user]?.hash)
    changeAuth(call, (auth) => (isSame ? auth : withPassword(auth, user, password)))
    return linesOf([mode === 'on' && !isSame && 'differs'])
  },
}

function changeAuth(call: Call, change: (auth: Auth) => Auth): void {
  const { etcd } = call.world
  request(call, () => void (etcd.store = { ...etcd.store, auth: change(etcd.store.auth) }))
}

function withPassword(auth: Auth, name: string, password: string): Auth {
  const user = { roles: auth.users[name]?.roles ?? [], hash: hashOf(password) }
  return { ...auth, revision: auth.revision + 1, users: { ...auth.users, [name]: user } }
}

function afterRequest(auth: Auth, [subject, verb, , name = '', role = '']: readonly string[]): Auth {
  const revision = auth.revision + 1
  const { roles = [], hash = '' } = auth.users[name] ?? {}
  switch (`${subject} ${verb}`) {
    case 'auth enable':
      return { ...auth, isOn: true }
    case 'auth disable':
      return { ...auth, revision, isOn: false }
    case 'role add':
      return { ...auth, revision, roles: [...auth.roles, name] }
    case 'user grant-role':
      return { ...auth, revision, users: { ...auth.users, [name]: { roles: [...roles, role], hash } } }
    default:
      throw new Error(`the model lacks etcdctl ${subject} ${verb}`)
  }
}

function readAuth(call: Call): string {
  const { world, machine } = call
  const access = takeAccess(call)
  const line = (tag: string, code: number, subject: string, output: string | number): string =>
    `${tag} ${btoa(`${code}\n${subject}\n${output}\n`)}`
  if (!access.connects() || !serves(world, machine)) return linesOf([line('user-list', 1, '', noAnswer)])
  const { error, report } = access.logIn()
  if (error !== undefined) return linesOf([report, line('user-list', 1, '', error)])
  const { isOn, revision, users, roles } = world.etcd.store.auth
  const json = (fields: object): string => `{${header(machine)},${JSON.stringify(fields).slice(1)}`
  return linesOf([
    line('state', 0, '', json({ enabled: isOn, authRevision: revision })),
    ...Object.entries(users).map(([name, user], at) => line(`user-${at + 1}`, 0, name, json({ roles: user.roles }))),
    line('user-list', 0, '', Object.keys(users).length),
    ...roles.map((name, at) => line(`role-${at + 1}`, 0, name, json({ perm: [] }))),
    line('role-list', 0, '', roles.length),
  ])
}
