import { expect, test } from 'vitest'

import { reading } from '../../observe/samples.ts'
import { metricsText, statusOf } from './with-sections.ts'

const status = { ...statusOf(reading()), cluster: 'a' }

test('clusters share one header, and unknown alarms are not reported as inactive', () => {
  const text = metricsText([status, { ...status, cluster: 'b', alarms: null }])
  expect(text.match(/TYPE etcd_deploy_status_exit_code/g)).toHaveLength(1)
  expect(text.match(/^etcd_deploy_alarm.*/gm)).toEqual([
    'etcd_deploy_alarm{etcd_cluster="a",alarm="CORRUPT"} 0',
    'etcd_deploy_alarm{etcd_cluster="a",alarm="NOSPACE"} 0',
  ])
})

test('of two CAs the one that expires first is reported, and labels are escaped', () => {
  const certificatesDue = [1000, 2000].map((ms) => ({
    host: 'x"\\\n',
    use: 'CA' as const,
    notAfter: new Date(ms).toISOString(),
    daysLeft: 0,
  }))
  expect(metricsText([{ ...status, certificatesDue }]).match(/member=.*/g)).toEqual([
    String.raw`member="x\"\\\n",use="CA"} 1`,
  ])
})

test('a delivered certificate is reported with its machine', () => {
  const place = { client: 'app', host: 'db1', directory: '/d', notSeen: null, differs: null }
  const deliveries = [{ ...place, notAfter: new Date(1000).toISOString(), daysLeft: 0, due: true }]
  expect(metricsText([{ ...status, deliveries }])).toContain('member="db1",use="client app"} 1\n')
})

test('a machine that does not answer counts as not delivered, because its expiry date is unknown', () => {
  const place = { client: 'app', host: 'db1', directory: '/d', notSeen: 'no route', differs: null }
  const deliveries = [{ ...place, notAfter: null, daysLeft: null, due: false }]
  expect(metricsText([{ ...status, deliveries }])).toMatch(/^etcd_deploy_certificate_delivered\{.*"db1".*\} 0$/m)
})
