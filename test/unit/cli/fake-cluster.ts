import { createHash } from 'node:crypto'

import { layoutOf } from '#deployed/layout.ts'
import type { Connection, Host, Script } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { etcdProbe, hostProbe } from '#observe/probe/host.ts'

interface FakeFile {
  type: 'directory' | 'regular file'
  text: string
  mode: number
  owner: string
}

export interface FakeHost {
  files: Map<string, FakeFile>
  runs: boolean
  enabled: boolean
  answers: boolean
}

/** Simulates three hosts after `up`, without SSH, systemd or etcd. They answer the probes and apply the changes of `member remove`. */
export class FakeCluster {
  readonly hosts: Map<string, FakeHost>
  /** The names in etcd's member list. */
  members: string[]
  /** All changes so far, in order. */
  readonly done: string[] = []
  /** Called before each change. It may throw, to simulate a run that is killed there. */
  before: (change: string) => void = () => {}
  /** Another controller that holds the lock of every host. */
  heldBy: string | undefined
  /** The output of a host for scripts that this class does not know. */
  prints: (name: string, script: Script) => string | undefined = () => undefined
  readonly #cluster: Cluster

  constructor(cluster: Cluster) {
    this.#cluster = cluster
    this.members = cluster.nodes.map(({ name }) => name)
    this.hosts = new Map(this.members.map((name) => [name, this.#afterUp(name)]))
  }

  connections(names: Iterable<string>): Map<string, Connection> {
    return new Map(
      [...names].map((name): [string, Connection] => {
        const isThere = this.hosts.get(name)?.answers === true
        return [
          name,
          isThere
            ? { kind: 'connected', host: this.#host(name) }
            : { kind: 'unreachable', error: new Error('no answer') },
        ]
      }),
    )
  }

  #afterUp(name: string): FakeHost {
    const at = layoutOf(this.#cluster)
    const header = `# Managed by etcd-deploy for cluster ${this.#cluster.name}; x\n`
    const formed = JSON.stringify({ cluster: this.#cluster.name, clusterId: 'cc', token: 't', formedAt: '' })
    const texts = {
      [at.unit]: header,
      [at.env]: `${header}ETCD_NAME=${name}\n`,
      [at.wrapper]: header,
      [at.formed]: formed,
    }
    const directories = [
      at.stateDir,
      ...['', '/snap', '/wal'].map((below) => `${clusterOn(this.#cluster, name).paths.data}/member${below}`),
    ]
    return {
      files: new Map([
        ...directories.map((path): [string, FakeFile] => [path, directory]),
        ...Object.entries(texts).map(([path, text]): [string, FakeFile] => [path, file(text)]),
      ]),
      runs: true,
      enabled: true,
      answers: true,
    }
  }

  #host(name: string): Host {
    const run: Host['run'] = (scripts, options) => {
      const blocks = scripts.map((script, index) => {
        options.onBlock?.(index, 'begin')
        const block = { code: 0, stdout: this.#execute(name, script) }
        options.onBlock?.(index, 'end', 0)
        return block
      })
      return Promise.resolve({ blocks, stderr: '', durationMs: 1 })
    }
    return {
      name,
      target: name,
      cost: { commands: 0, bytesSent: 0, bytesReceived: 0 },
      run,
      lock: async (_, scripts, options) =>
        this.heldBy === undefined
          ? {
              kind: 'locked',
              result: await run(scripts, options),
              lost: new Promise(() => {}),
              release: () => Promise.resolve(),
            }
          : { kind: 'held-by-other', holder: this.heldBy },
      stream: () => Promise.reject(new Error('no streaming')),
      dial: () => Promise.reject(new Error('no dialling')),
      close: () => {},
    }
  }

  #execute(name: string, script: Script): string {
    const fakeHost = this.hosts.get(name) as FakeHost
    const { text, args = [], files = [] } = script
    const printed = this.prints(name, script)
    if (printed !== undefined) return printed
    const [node] = this.#cluster.nodes
    if (node === undefined) return ''
    if (text === hostProbe(this.#cluster, node).script.text) return this.#hostAnswer(name, fakeHost)
    if (text === etcdProbe(this.#cluster, node).script.text) return fakeHost.runs ? this.#etcdAnswer(name) : ''
    if (files.length > 0) this.#change(name, `write ${files.map(({ path }) => path.split('/').at(-1)).join(' ')}`)
    for (const { path, content, mode } of files)
      if (content.kind === 'bytes') fakeHost.files.set(path, { ...file(Buffer.from(content.bytes).toString()), mode })
    if (text.includes('member remove') && idOf(name) !== args[0]) {
      const gone = this.members.find((member) => idOf(member) === args[0])
      this.#change(name, `remove ${gone}`)
      this.members = this.members.filter((member) => member !== gone)
      const was = this.hosts.get(gone ?? '')
      if (was !== undefined) was.runs = false
    }
    if (text.includes('systemctl disable')) {
      this.#change(name, 'disable')
      Object.assign(fakeHost, { enabled: false, runs: false })
    }
    if (text.includes('move_file "$folder/member"')) {
      this.#change(name, 'set aside')
      const { data } = clusterOn(this.#cluster, name).paths
      for (const path of fakeHost.files.keys()) if (path.startsWith(`${data}/member`)) fakeHost.files.delete(path)
      fakeHost.files.set(`${data}/member.2026-11-21T120000Z`, directory)
    }
    if (text.includes('rm -rf -- "$state"')) {
      this.#change(name, 'remove files')
      const { data } = clusterOn(this.#cluster, name).paths
      for (const path of fakeHost.files.keys()) if (!path.startsWith(`${data}/`)) fakeHost.files.delete(path)
    }
    if (/^rm -f -- "\$1"/m.test(text)) fakeHost.files.delete(args[0] ?? '')
    return ''
  }

  #change(name: string, what: string): void {
    this.before(`${name}: ${what}`)
    this.done.push(`${name}: ${what}`)
  }

  /** The output of the host probe. */
  #hostAnswer(name: string, fakeHost: FakeHost): string {
    const files = [...fakeHost.files]
    const sum = (text: string): string => createHash('sha256').update(text).digest('hex')
    const isUnit = fakeHost.files.has(layoutOf(this.#cluster).unit)
    const sections = {
      clock: [String(Date.now() / 1000)],
      login: ['0'],
      system: ['Linux', 'x86_64', '252'],
      names: [name],
      accounts: ['user', 'group', 'admin-group'],
      unit: [
        `LoadState=${isUnit ? 'loaded' : 'not-found'}`,
        `ActiveState=${fakeHost.runs ? 'active' : 'inactive'}`,
        `UnitFileState=${fakeHost.enabled ? 'enabled' : ''}`,
      ],
      ...(fakeHost.runs
        ? { process: ['exe=/usr/bin/etcd', 'startedAt=1', 'uptime=9'], environment: [`ETCD_NAME=${name}`] }
        : {}),
      stat: [...files, ...this.#installed()].map(
        ([path, { type, text, mode, owner }]) => `${path}|${type}|${mode.toString(8)}|${owner}|${text.length}|1`,
      ),
      sums: files.filter(([, { type }]) => type !== 'directory').map(([path, { text }]) => `${sum(text)}  ${path}`),
      text: files.flatMap(([path, { text }]) =>
        text.split('\n').flatMap((line) => (line === '' ? [] : `${path}:${line}`)),
      ),
      data: files.flatMap(([path]) => /^\/var\/lib\/etcd\/([^/]+)$/.exec(path)?.[1] ?? []).map((entry) => `.${entry}`),
    }
    return Object.entries(sections)
      .map(([section, lines]) => [`#@ ${section}`, ...lines, ''].join('\n'))
      .join('')
  }

  /** The programs that the inventory expects on the hosts. */
  #installed(): [string, FakeFile][] {
    const { binaries } = this.#cluster
    if (!('kind' in binaries) || binaries.kind !== 'installed') return []
    const { etcd, etcdctl } = layoutOf(this.#cluster)
    return [etcd, etcdctl].map((path) => [path, file('')])
  }

  /** The output of the script of `etcdProbe`. */
  #etcdAnswer(name: string): string {
    const header = `"header":{"cluster_id":204,"member_id":${Number.parseInt(idOf(name), 16)},"revision":7}`
    const members = this.members.map((member) => {
      const node = this.#cluster.nodes.find((each) => each.name === member)
      const urls = `"peerURLs":["http://${node?.peer.address}:2380"],"clientURLs":["http://${node?.client.address}:2379"]`
      return `{"ID":${Number.parseInt(idOf(member), 16)},"name":"${member}",${urls}}`
    })
    const leader = Number.parseInt(idOf(this.members[0] ?? ''), 16)
    const status = `{${header},"version":"${this.#cluster.version}","leader":${leader},"raftTerm":3,"raftIndex":9}`
    return [
      'health exit 0',
      `members {${header},"members":[${members.join(',')}]}`,
      'members exit 0',
      `status [{"Endpoint":"http://127.0.0.1:2379","Status":${status}}]`,
      'status exit 0',
      '',
    ].join('\n')
  }
}

const directory: FakeFile = { type: 'directory', text: '', mode: 0o700, owner: 'etcd|etcd' }

function file(text: string): FakeFile {
  return { type: 'regular file', text, mode: 0o644, owner: 'root|root' }
}

function idOf(name: string): string {
  return name.replace('node', 'a')
}
