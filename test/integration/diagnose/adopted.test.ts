import { expect, onTestFinished, test } from 'vitest'

import type { DiagnosisJson } from '#features/diagnose/model.ts'
import { hostOutput, onHost } from '../../lab/lab.ts'
import { unmanagedSite } from '../adoption/found-site.ts'

test("diagnose reads Debian's etcd 3.4, with its plain log, before it is converted", async () => {
  const site = await unmanagedSite('debian', ['node1'])
  onTestFinished(() => site.remove())
  const { run: adopted } = await site.look()
  expect(adopted.code, adopted.stdout).toBe(0)
  const etcdctl = 'etcdctl --endpoints https://127.0.0.1:2379 --cacert ca.crt --cert etcd.crt --key etcd.key'
  const writer = `cd /etc/ssl/etcd; while sleep 0.5; do ${etcdctl} put /service/main/leader db1; done`
  await hostOutput('node1', `systemd-run --unit writer -p RuntimeMaxSec=120 sh -c '${writer}'`)
  onTestFinished(async () => void (await onHost('node1', 'systemctl stop writer')))

  const run = await site.run('diagnose')
  expect([0, 4], run.stdout + run.stderr).toContain(run.code)
  const { load, timeline } = JSON.parse(run.stdout) as DiagnosisJson
  expect(load.writers?.[0]).toMatchObject({ client: 'node1', prefix: '/service/main/' })
  expect(timeline.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['member', 'leader']))
})
