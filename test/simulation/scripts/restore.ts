import { sealed } from '../../unit/etcd/bbolt-file.ts'
import { worldOf } from '../model/by-hand.ts'
import { patched, storeIn } from '../model/database-file.ts'
import { minorOf } from '../model/etcd.ts'
import { readFileContent, releaseOf, remove, textOf, writeFile } from '../model/files.ts'
import { foundingData } from '../model/new-cluster.ts'
import { startUnit, stopUnit, writeData } from '../model/service.ts'
import { statusJson } from './ask-etcd.ts'
import { linesOf, noAnswer, ScriptFailure, takeAccess, type Call, type Models } from './call.ts'
import { builtAt, bytesAt } from './databases.ts'
import { unitLines } from './read-host.ts'
import { renameData } from './start-and-stop.ts'

/** The scripts of `recover` and `snapshot restore`. */
export const restoring: Models = {
  'features/recovery/recover/ask-status.sh': (call) => {
    const access = takeAccess(call)
    if (call.machine.process?.isReady === false) return 'starting\n'
    if (!access.connects() || access.logIn().error !== undefined) throw new ScriptFailure(noAnswer)
    return statusJson(worldOf(call.world, call.machine), call.machine)
  },
  'features/recovery/recover/count-keys.sh': (call) => {
    const access = takeAccess(call)
    return linesOf([access.connects() && !access.logIn().wantsUser && String(call.machine.data?.store.keys.length)])
  },
  'features/recovery/recover/warm-database.sh': () => '',
  'features/recovery/recover/look-for-leader.sh': (call) => {
    const { machine, args } = call
    startUnit(call, machine, args[3] ?? '')
    if (machine.process === undefined) throw new ScriptFailure(machine.crash?.message ?? '', '', 7)
  },
  'session/stages/machine-if-missing.sh': ({ machine, args: [, etcdctl = '', release] }) =>
    linesOf([releaseOf(machine, etcdctl) !== release && 'x86_64']),
  'features/backups/stored/run-test.sh': (call) => {
    const file = fileAt(call, call.args[1])
    if (!hasChecksum(file)) throw new ScriptFailure('test failed: its checksum is wrong', '', 65)
    return `tested snapshot.db: ${storeIn(file).keys.length} keys\n`
  },
  'features/recovery/recover/stop-leaderless.sh': (call) =>
    stopUnit(call, call.machine, call.args[0]?.replace('.service', '') ?? ''),
  'features/recovery/prepare/build-data.sh': buildData,
  'features/recovery/prepare/place-data.sh': placeData,
  'features/recovery/prepare/patch-member.sh': (call) => {
    const { machine, args } = call
    const [path = '', ...patch] = args
    const file = withPatch(call, bytesAt(machine, path), patch)
    const built = builtAt(machine, path)
    if (built !== undefined) writeFile(machine, path, JSON.stringify({ ...built, store: storeIn(file) }))
    else machine.data &&= { ...machine.data, store: storeIn(file) }
  },
  'features/recovery/restore/queue-start.sh': (call) => startUnit(call, call.machine, call.args[0] ?? ''),
  'session/read-unit-state.sh': ({ machine, args: [unit = '', path, env] }) =>
    linesOf([
      ...unitLines(machine, unit.replace('.service', '')),
      /^# Managed by etcd-deploy.*/m.exec(textOf(machine, path))?.[0],
      ...(textOf(machine, env).match(/^ETCD_INITIAL_(CLUSTER_TOKEN|ADVERTISE_PEER_URLS)=.*/gm) ?? []),
    ]),
}

function buildData(call: Call): void {
  const { machine, args } = call
  const [folder = '', , etcdutl = '', , unproven, raise] = args.splice(0, 6)
  const [, cluster = '', token = '', peerUrl = '', source, ...sizes] = args
  const sourceFile = fileAt(call, source || `${folder}/db`)
  const file = sizes.length === 0 ? sourceFile : withPatch(call, sourceFile, [`${folder}/users`, ...sizes])
  const release = releaseOf(machine, etcdutl)
  if (release === undefined) throw new ScriptFailure(`${etcdutl}: not found`)
  if (unproven === '' && !hasChecksum(file)) throw new ScriptFailure('Error: snapshot missing hash')
  const saved = storeIn(file)
  const store = { ...saved, revision: saved.revision + Number(raise) }
  const format = `3.${minorOf(release)}`
  writeFile(machine, `${folder}/snap/db`, JSON.stringify({ founding: { cluster, token, peerUrl }, store, format }))
}

function placeData(call: Call): void {
  const { machine } = call
  const [directory = '', , folder = ''] = call.args
  const built = builtAt(machine, `${folder}/snap/db`)
  if (built === undefined) throw new ScriptFailure(`${folder}: No such file or directory`)
  renameData(call, directory)
  remove(machine, folder)
  machine.data = foundingData(built.founding, built)
  writeData(machine, directory)
}

/** Returns a file that comes with the script, or one of the host. */
function fileAt({ machine, files }: Call, path: string | undefined): Buffer {
  const sent = files.find((file) => file.path === path)
  return sent === undefined ? bytesAt(machine, path) : readFileContent(sent)
}

function withPatch(call: Call, file: Buffer, [path, headBytes, tailAt]: readonly string[]): Buffer {
  const patch = fileAt(call, path)
  const head = patch.subarray(0, Number(headBytes))
  const tail = patch.subarray(Number(headBytes))
  return patched(file, { head, tail, tailAt: Number(tailAt) })
}

function hasChecksum(file: Buffer): boolean {
  return sealed(file.subarray(0, -32)).equals(file)
}
