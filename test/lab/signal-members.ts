// Sends the signal in the first argument to etcd on all hosts of the lab.
import { containers, docker } from './docker.ts'

const running = [...(await containers())].filter(([, state]) => state === 'running')
await Promise.all(
  running.map(([container]) => docker(['exec', container, 'pkill', `-${process.argv[2]}`, '-x', 'etcd'])),
)
