import { expect } from 'vitest'

import { hostOutput, onHost } from '../../lab/lab.ts'
import { hosts } from '../fault-cluster.ts'
import type { Operation } from '../operation.ts'

const firstKey = (): Promise<string> =>
  hostOutput('node1', 'etcdctl get --prefix /etcd-deploy-check/ --keys-only --limit 1')

/** Without `--load` the command only reads a running cluster. */
export const checkOperations: readonly Operation[] = [
  {
    command: 'check',
    variant: 'under load',
    clients: 'served',
    long: true,
    mayDiffer: true,
    async busyHost() {
      if ((await firstKey()) === '') return undefined
      const searches = await Promise.all(hosts.map((host) => onHost(host, "pgrep -f '[c]heck perf'")))
      return hosts[searches.findIndex(({ code }) => code === 0)]
    },
    begin: async () => ({
      args: ['--load', 's', '--yes'],
      end: async () => expect(await firstKey()).toBe(''),
    }),
  },
]
