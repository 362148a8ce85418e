import { basename, dirname } from 'node:path/posix'

import { entriesOf, installFiles, makeDirectory, remove, textOf, writeFile } from '../model/files.ts'
import { settle } from '../model/service.ts'
import type { Machine } from '../model/world.ts'
import { linesOf, ScriptFailure, takeAccess, type Call, type Models } from './call.ts'
import { renameData } from './start-and-stop.ts'

/** The scripts that change files, but start and stop nothing. */
export const changingFiles: Models = {
  install_files: install,
  '(umask 022; mkdir -p "$(dirname "$1")"); install_files': install,
  'steps/install-wrappers.sh': install,
  'rm -f -- "$1"': removeAll,
  'rm -rf -- "$1"': removeAll,
  'rm -rf -- "$1" "$2" "$3" "${4:?}"/*': ({ machine, args: [env = '', key = '', next = '', state = ''] }) =>
    remove(machine, env, key, next, ...entriesOf(machine, state).map((name) => `${state}/${name}`)),
  'rm -f -- "$@"': removeAll,
  'steps/discard-rollback-files.sh': removeAll,
  'cat -- "$1" 2>/dev/null || :': ({ machine, args }) => textOf(machine, args[0]),
  'session/operation/remove-record.sh': removeAll,
  '[ ! -e "$1" ] || ls -- "$1"': ({ machine, args: [path = ''] }) => linesOf(entriesOf(machine, path)),
  'engine/remove-own-record.sh': ({ machine, args: [path = '', mark = ''] }) => {
    if (textOf(machine, path).includes(mark)) remove(machine, path)
  },
  'features/exec/write-mark.sh': ({ machine, args: [path = '', ...mark] }) => writeFile(machine, path, mark.join(' ')),
  'features/exec/read-mark.sh': ({ machine, args: [path, id] }) => textOf(machine, path).split(`${id} `)[1],
  'rm -f -- "$1" "$1.new"': removeAll,
  'steps/hold-member.sh': (call) => {
    const [path = '', text = ''] = call.args.splice(0, 2)
    writeFile(call.machine, path, text)
    call.mayBeCut()
  },
  'steps/end-hold.sh': ({ machine, args: [path = ''] }) => remove(machine, dirname(path)),
  'steps/record-holds.sh': ({ machine, args: [path = '', text] }) => writeFile(machine, path, `${text}\n`),
  'steps/make-accounts.sh': ({ machine }) => void (machine.hasAccounts = true),
  'steps/make-directories.sh': makeDirectories,
  'steps/prove-directories.sh': (call) => {
    takeAccess(call)
    makeDirectories(call)
  },
  'steps/change-owner.sh': ({ machine: { files }, args: [account = '', ...paths] }) => {
    const [owner = '', group = ''] = account.split(':')
    for (const [path, file] of files)
      if (paths.some((each) => `${path}/`.startsWith(`${each}/`))) files.set(path, { ...file, owner, group })
  },
  'steps/install-binaries.sh': (call) => {
    const [path = '', , ...sums] = call.args
    install(call)
    writeSums(call.machine, path, sums)
  },
  'steps/install-and-prove.sh': (call) => {
    const { machine } = call
    const before = new Map(machine.files)
    installFiles(machine, call.files)
    const access = takeAccess(call)
    if (access.connects() && access.logIn().error === undefined) return settle(call)
    machine.files = before
    throw new ScriptFailure('x509: certificate signed by unknown authority', '#@ rejected-by etcdctl\n')
  },
  'steps/load-unit.sh': ({ machine, args: [service = '', action] }) => {
    if (action !== 'reload') machine.enabledUnits = [...new Set([...machine.enabledUnits, service])]
  },
  'steps/rename-data.sh': (call) => renameData(call, call.args[0] ?? ''),
  'features/cluster/down/remove-files.sh': ({ machine, args }) => {
    const [bin = '', config = '', admin = '', state = '', unit = '', wrappers = '', sums, next = ''] = args
    remove(machine, config, admin, state, unit, ...wrappers.split(' '), next, sums === '' ? '' : bin)
  },
}

/** write-sums.sh. All files of the model have the time 1. */
export function writeSums(machine: Machine, path: string, [header, version, ...pairs]: readonly string[]): void {
  const lines = pairs.flatMap((binary, index) => {
    const size = textOf(machine, `${dirname(path)}/${basename(binary)}`).length
    return index % 2 === 0 ? [] : `${pairs[index - 1]} ${size} 1 ${binary}`
  })
  writeFile(machine, path, linesOf([header, `# etcd ${version}`, ...lines]))
}

/** etcd reads certificates at each handshake, so new files may change its connections. */
function install(call: Call): void {
  installFiles(call.machine, call.files)
  settle(call)
}

function removeAll({ machine, args }: Call): void {
  remove(machine, ...args)
}

function makeDirectories({ machine, args }: Call): void {
  while (args.length > 0) {
    const [path = '', mode = '', owner = '', group = ''] = args.splice(0, 4)
    makeDirectory(machine, path, { mode: Number.parseInt(mode, 8), owner, group })
  }
}
