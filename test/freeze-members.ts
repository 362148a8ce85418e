// A file resets only the hosts that it needs. On the others, members of an earlier file would keep connecting to their former peers:
// `status` reports them as rejected clients, and their attempts can overload the machine.
import { containers, docker } from './lab/docker.ts'

const running = [...(await containers())].filter(([, state]) => state === 'running')
await Promise.all(running.map(([container]) => docker(['exec', container, 'pkill', '-STOP', '-x', 'etcd'])))
