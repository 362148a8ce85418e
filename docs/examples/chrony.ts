import {
  answerOf,
  definePlaybook,
  reachedHosts,
  stage,
  textFile,
  warningOn,
  withAnswer,
  type Change,
  type ReachedHost,
  type ObservedState,
  type Step,
  type DesiredState,
} from 'etcd-deploy'

// Sets the time servers of chrony on all hosts, because leases and certificates depend on the clock.
// Run it with: etcd-deploy run ./chrony.ts
const servers = ['0.pool.ntp.org', '1.pool.ntp.org', '2.pool.ntp.org']

const dropIn = `${servers.map((server) => `server ${server} iburst`).join('\n')}
# Step the clock only at the start, because a jump disturbs etcd.
makestep 1 3
`

/** Prints `chronyd` if it is installed, `folder PATH` if there is a directory for drop-ins, then `--` and the present drop-in. */
const probe = {
  name: 'chrony',
  script: {
    text: `
! command -v chronyd >/dev/null || echo chronyd
for folder in /etc/chrony/conf.d /etc/chrony.d; do
  [ ! -d "$folder" ] || { echo "folder $folder"; break; }
done
echo --
cat "$folder/etcd-deploy.conf" 2>/dev/null || :
`,
  },
}

interface Chrony {
  installed: boolean
  folder: string | undefined
  dropIn: string
}

function chronyOf(host: ReachedHost): Chrony {
  const stdout = answerOf(host, probe.name)?.stdout ?? ''
  const [installed = '', dropIn = ''] = stdout.split(/^--\n/m)
  const folder = /^folder (.+)$/m.exec(installed)?.[1]
  return { installed: /^chronyd$/m.test(installed), folder, dropIn }
}

const timeServers: Step<DesiredState, ObservedState> = {
  name: 'time servers',
  probe,
  next: (_, observed) =>
    reachedHosts(observed).flatMap(([host, on]): Change<ObservedState>[] => {
      const { installed, folder, dropIn: found } = chronyOf(on)
      if (!installed || folder === undefined || found === dropIn) return []
      const file = textFile(`${folder}/etcd-deploy.conf`, dropIn, { mode: 0o644, owner: 'root', group: 'root' })
      return [
        {
          host,
          what: `write ${file.path}`,
          why: found === '' ? 'missing' : 'differs',
          script: {
            text: 'install_files; systemctl try-restart chrony.service || systemctl try-restart chronyd.service',
            files: [file],
          },
          timeoutMs: 30_000,
          predict: (before) => withAnswer(before, host, probe.name, `chronyd\nfolder ${folder}\n--\n${dropIn}`),
        },
      ]
    }),
}

export default definePlaybook({
  name: 'chrony',
  about: 'hosts',
  check: (_, observed) =>
    reachedHosts(observed).flatMap(([host, on]) => {
      const { installed, folder } = chronyOf(on)
      if (!installed)
        return [
          warningOn(host, {
            message: 'chrony is not installed',
            next: 'install it: apt install chrony, dnf install chrony',
          }),
        ]
      if (folder !== undefined) return []
      const next = 'create /etc/chrony.d, and add `confdir /etc/chrony.d` to /etc/chrony.conf'
      return [warningOn(host, { message: 'chrony reads no folder of drop-ins', next })]
    }),
  stages: [stage('chrony uses the time servers', [timeServers])],
})
