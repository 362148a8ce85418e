// Runs between two files of tests, each of which resets only the hosts that it needs. On the others, members would keep connecting to
// their former peers: `status` reports them as rejected clients, and their attempts can overload the machine.
import { containers, docker } from './docker.ts'

const running = [...(await containers())].filter(([, state]) => state === 'running')
await Promise.all(running.map(([container]) => docker(['exec', container, 'pkill', '-STOP', '-x', 'etcd'])))
