import { locks } from '../model/locks.ts'
import { adopting } from './adoption.ts'
import { askingEtcd } from './ask-etcd.ts'
import { authenticating } from './auth.ts'
import { linesOf, type Model, type Models } from './call.ts'
import { readingDatabases } from './databases.ts'
import { changingFiles } from './host-files.ts'
import { changingMembers } from './membership.ts'
import { readPeers } from './peers.ts'
import { readHost } from './read-host.ts'
import { restoring } from './restore.ts'
import { reclaiming } from './space.ts'
import { startingAndStopping } from './start-and-stop.ts'
import { upgrading } from './upgrade.ts'
import { uploading } from './upload.ts'

/**
 * The scripts whose output is always the same, as the model lacks their subject: clients, firewalls, logs and so on.
 *
 * A NEW PROBE needs one line here: its path below src/, and what it prints on a host that has nothing to report. A new
 * script that changes a member needs a model in one of the files beside this one.
 */
const constantOutputs: Record<string, string> = {
  'features/adoption/own/read-units.sh': '',
  'features/auth/logins/read-failed-logins.sh': '',
  'features/history/append-entry.sh': '',
  'features/space/busy.sh': '',
  'features/upgrade/find-v2-keys.sh': '',
  'observe/clients/read-clients.sh': 'sockets\n',
  'observe/network/read-rejections.sh': '',
  'session/kv/read-access.sh': 'url http://127.0.0.1:2379\n',
  "grep -h ' 0A ' /proc/net/tcp /proc/net/tcp6 2>/dev/null || :": '',
  'grep -lsx etcd /proc/[0-9]*/comm | wc -l': '1\n',
  'systemctl show "$1" -p RequiredBy -p RequisiteOf -p BoundBy -p ConsistsOf': '',
}

const models: Models = {
  'observe/probe/peers.sh': readPeers,
  'observe/probe/read-host.sh': readHost,
  'features/status/read-journal.sh': ({ machine }) => linesOf([machine.crash?.message]),
  'session/read-lock-holder.sh': ({ machine }) => linesOf([locks.get(machine)?.fence.holder]),
  ...adopting,
  ...askingEtcd,
  ...authenticating,
  ...changingFiles,
  ...changingMembers,
  ...readingDatabases,
  ...reclaiming,
  ...restoring,
  ...startingAndStopping,
  ...upgrading,
  ...uploading,
}

export function modelOf(name: string): Model | undefined {
  // The model needs no time.
  const output = /^sleep [\d.]+$/.test(name) ? '' : constantOutputs[name]
  return output === undefined ? models[name] : () => output
}
