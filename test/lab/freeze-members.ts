// Freezes the members on all hosts of the lab, and stops their backup jobs, which also connect to other hosts. `--thaw` undoes that.
import { containers, docker } from './docker.ts'

const script = process.argv.includes('--thaw')
  ? 'pkill -CONT -x etcd; systemctl start --no-block timers.target'
  : "systemctl stop --no-block '*-backup*'; pkill -STOP -x etcd"
const running = [...(await containers())].filter(([, state]) => state === 'running')
await Promise.all(running.map(([container]) => docker(['exec', container, 'sh', '-c', script])))
