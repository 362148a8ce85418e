import { describe, expect, test } from 'vitest'

import { diagnoseFailedStart } from '#deployed/service/diagnosis.ts'

// Messages of etcd 3.3 to 3.7, systemd and the data check in the unit.
describe('the cause of a failed start', () => {
  test.each<[RegExp, string]>([
    [
      /port is in use/,
      '{"level":"fatal","caller":"etcdmain/etcd.go:204","msg":"discovery failed","error":"listen tcp 10.0.0.1:2380: bind: address already in use"}',
    ],
    [/security policy/, 'etcd.service: Failed to execute /opt/etcd/bin/etcd: Operation not permitted'],
    [/port is in use/, 'listen tcp 10.0.0.1:2379: bind: address already in use'],
    [
      /systemd may not run/,
      'etcd.service: Failed to locate executable /opt/etcd/bin/etcd: Permission denied\netcd.service: Main process exited, code=exited, status=203/EXEC',
    ],
    [
      /from an address that its certificate does not name/,
      String.raw`{"msg":"rejected connection on peer endpoint","error":"tls: \"10.0.0.9\" does not match any of DNSNames [\"localhost\" \"node1\"]"}`,
    ],
    [/does not have the address/, 'listen tcp 10.0.0.9:2380: bind: cannot assign requested address'],
    [
      /certificate does not match/,
      '{"level":"warn","caller":"embed/config_logging.go:170","msg":"rejected connection on peer endpoint","error":"remote error: tls: bad certificate"}',
    ],
    [
      /certificate does not match/,
      'prober detected unhealthy status … x509: certificate is valid for 10.0.0.1, not 10.0.0.2',
    ],
    [/certificate does not match/, 'tls: private key does not match public key'],
    [
      /certificate does not match/,
      'rejected connection from "10.0.0.3:38124" (error "tls: failed to verify certificate: x509: certificate signed by unknown authority", ServerName "")',
    ],
    [
      /expired or is not valid yet/,
      'tls: failed to verify certificate: x509: certificate has expired or is not yet valid: current time …',
    ],
    [
      /does not reach its peers/,
      '{"level":"warn","msg":"prober detected unhealthy status","error":"dial tcp 10.0.0.2:2380: connect: connection refused"}',
    ],
    [
      /does not reach its peers/,
      'health check for peer 91bc3c398fb3c146 could not connect: dial tcp 10.0.0.2:2380: i/o timeout',
    ],
    [
      /another cluster's/,
      '{"level":"fatal","msg":"discovery failed","error":"member 8e9e05c52164694d has already been bootstrapped"}',
    ],
    [/another cluster's/, 'request sent was ignored by remote peer due to cluster ID mismatch'],
    [/another cluster's/, 'error validating peerURLs …: member count is unequal'],
    [/clocks differ/, 'the clock difference against peer c3 is too high [9m0s > 1s]'],
    [/etcd panicked/, 'panic: unmarshal should never fail\n\ngoroutine 178 [running]:'],
    [/another architecture/, 'etcd.service: Failed to execute /opt/etcd/bin/etcd: Exec format error'],
    [
      /file system is read-only/,
      '"dial tcp 10.0.0.1:2380: connect: connection refused"\nopen /var/lib/etcd/member/.touch: read-only file system',
    ],
    [/disk is full/, 'wal: write failed: write /var/lib/etcd/member/wal/0.tmp: no space left on device'],
    [/may not read or write/, 'cannot access data directory: open /var/lib/etcd/.touch: permission denied'],
    [
      /does not accept a setting/,
      'error verifying flags, --election-timeout[200ms] should be at least as 5 times as --heartbeat-interval[100ms]',
    ],
    [/does not accept a setting/, '{"level":"fatal","msg":"discovery failed","error":"auth: invalid auth options"}'],
    [
      /its data is gone/,
      'etcd-deploy: refusing to start: this member was ready once, but its data is not in /var/lib/etcd; is a file system not mounted?',
    ],
  ])('is found: %s', (reason, journal) => {
    const found = diagnoseFailedStart(`ordinary line\n${journal}\n`, { name: 'node2', canBeReplaced: true })
    expect(found?.reason).toMatch(reason)
    expect(found?.next).not.toBe('')
  })

  test('is unknown for an ordinary journal', () => {
    const ordinary = '{"level":"info","msg":"published local member to cluster through raft"}'
    expect(diagnoseFailedStart(ordinary, { name: 'node2', canBeReplaced: true })).toBeUndefined()
  })
})

describe('the next step for a member whose data is not usable', () => {
  const lost = [
    'panic: assertion failed: Page expected to be: 497, but self identifies as 14903213139778672954',
    'panic: tocommit(139) is out of range [lastIndex(78)]. Was the raft log corrupted, truncated, or lost?',
    'etcd-deploy: refusing to start: this member was ready once, but its data is not in /var/lib/etcd',
    'checkInitialHashKV failed: found data inconsistency with peers',
  ]

  test.each(lost)('names its replacement while the others have quorum: %s', (journal) => {
    expect(diagnoseFailedStart(journal, { name: 'node2', canBeReplaced: true })?.next).toMatch(
      /etcd-deploy member replace node2/,
    )
  })

  test.each(lost)('keeps the data if the others have no quorum: %s', (journal) => {
    const next = diagnoseFailedStart(journal, { name: 'node2', canBeReplaced: false })?.next
    expect(next).toMatch(/etcd-deploy recover/)
    expect(next).not.toMatch(/member replace/)
  })
})

test.each([
  [true, /move data/, /keep/],
  [false, /keep its data/, /move/],
])('a cluster ID mismatch blames the data only if the others have quorum: %s', (canBeReplaced, right, wrong) => {
  const next = diagnoseFailedStart('request cluster ID mismatch', { name: 'node1', canBeReplaced })?.next
  expect(next).toMatch(right)
  expect(next).not.toMatch(wrong)
})

test.each([
  ['Result=oom-kill', /no free memory/],
  ['etcd.service: Main process exited, code=exited, status=226/NAMESPACE', /directory in its unit/],
  ['dial tcp 10.0.0.2:2380: socket: too many open files', /file descriptors/],
  ['etcd.service: Processes still around after SIGKILL. Ignoring.\nbind: address already in use', /waits for its disk/],
  ['etcd.service: Failed to locate executable /opt/etcd/bin/etcd: No such file or directory', /not installed/],
  ['"error":"transport: certificate serial 6658bab63428e65db1617389b3321534 revoked"', /revoked/],
  [
    'x509: certificate is not valid for any names, but wanted to match a: x.example is not permitted by any constraint',
    /CA/,
  ],
])('the cause is found before the general one: %s', (journal, reason) => {
  const crash = `panic: x\nrejected connection: remote error: tls: bad certificate\n${journal}`
  expect(diagnoseFailedStart(crash, { name: 'node2', canBeReplaced: true })?.reason).toMatch(reason)
})

test.each([
  ['open sink "/var/x/a.log": open /data/logs/a.log: permission denied', 'namei -l /data/logs/a.log '],
  ['etcd may not start: permission denied', 'in the journal'],
])('the advice names the file that etcd may not use: %s', (journal, words) => {
  expect(diagnoseFailedStart(journal, { name: 'node2', canBeReplaced: true })?.next).toContain(words)
})

test('a missing directory is not to be created for a member that has lost its data', () => {
  const member = { name: 'node1', canBeReplaced: true, hasLostData: true }
  expect(diagnoseFailedStart('status=226/NAMESPACE', member)).toMatchObject({ code: 'data-missing' })
})
