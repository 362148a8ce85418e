/** A process in the control group of a unit. */
export interface Task {
  pid: string
  parent: string
  /** The first word of its command line, without the directory. For a script, this is its interpreter. */
  program: string
  name: string
}

interface Unit {
  name: string
  type: string
  mainPid: string
  tasks: readonly Task[]
  /** etcd is in the control group of a container that the unit runs. */
  runsContainer: boolean
}

/**
 * Returns undefined if the unit exists only to run this etcd. Otherwise returns the names of its other processes, which
 * may be none: a unit such as rc-local.service has other work at the next boot.
 */
export function sharedWith(pid: string, { name, type, mainPid, tasks, runsContainer }: Unit): string[] | undefined {
  const containerTasks = runsContainer
    ? tasks.filter(({ program }) => launchers.test(program) || runtimes.test(program))
    : []
  const etcdPids = new Set([...withLaunchers(pid, tasks), ...containerTasks.map((task) => task.pid)])
  // systemd keeps this process for the session of a unit with PAMName.
  const others = tasks.filter((task) => !etcdPids.has(task.pid) && task.name !== '(sd-pam)')
  if (others.length > 0) return [...new Set(others.map((task) => task.name))]
  // A script of SysV init leaves systemd without a main process.
  if (/^0?$/.test(mainPid) || type === 'forking' || type === 'oneshot') return /etcd/i.test(name) ? undefined : []
  return etcdPids.has(mainPid) ? undefined : []
}

/** Parses `PID PARENT PROGRAM NAME`. */
export function taskOf(line: string): Task {
  const [pid = '', parent = '', program = '', ...name] = line.split(' ')
  return { pid, parent, program, name: name.join(' ') }
}

/** Programs that only start another one and wait for it. */
const launchers = /^((ba|da|a|z|k)?sh|busybox|su|runuser|sudo|flock|tini|dumb-init)$/
const runtimes = /^(docker|podman|nerdctl|ctr|conmon)/

function withLaunchers(pid: string, tasks: readonly Task[]): string[] {
  const parent = tasks.find((task) => task.pid === pid)?.parent
  const rest = tasks.filter((task) => task.pid !== pid)
  const launcher = rest.find((task) => task.pid === parent && launchers.test(task.program))
  return launcher === undefined ? [pid] : [pid, ...withLaunchers(launcher.pid, rest)]
}
