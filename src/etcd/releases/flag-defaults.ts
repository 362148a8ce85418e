import { flags, hasFlag, type Flag, type FlagName } from './flags.ts'
import { atLeast } from './versions.ts'

/** Returns a flag's default in etcd's own form, or undefined if the default is empty or the release lacks the flag. */
export function defaultOf(name: string, version: string): string | undefined {
  const flag = flagIn(name, version)
  if (flag === undefined) return undefined
  const entry = defaults[name as FlagName] ?? defaults[flag.renamedTo as FlagName]
  if (entry === undefined) return flag.type === 'bool' ? 'false' : undefined
  return typeof entry === 'string' ? entry : Object.entries(entry).findLast(([since]) => atLeast(version, since))?.[1]
}

/** Returns the flag if the release has it. Releases before 3.3 count as 3.3, so that `adopt` can show them. */
export function flagIn(name: string, version: string): Flag | undefined {
  const flag: Flag | undefined = Object.hasOwn(flags, name) ? flags[name as FlagName] : undefined
  return flag !== undefined && hasFlag(flag, atLeast(version, '3.3') ? version : '3.3.0') ? flag : undefined
}

/** A value, or the values by the first release that has each. Switches that are off by default are left out. */
const defaults: Partial<Record<FlagName, string | Record<string, string>>> = {
  name: 'default',
  'listen-peer-urls': 'http://localhost:2380',
  'listen-client-urls': 'http://localhost:2379',
  proxy: 'off',
  'heartbeat-interval': '100',
  'election-timeout': '1000',
  'initial-election-tick-advance': 'true',
  'pre-vote': { '3.4': 'false', '3.5': 'true' },
  'strict-reconfig-check': 'true',
  'max-learners': '1',
  'raft-read-timeout': '5s',
  'raft-write-timeout': '5s',
  'snapshot-count': { '3.3': '100000', '3.6': '10000' },
  'snapshot-catchup-entries': '5000',
  'max-snapshots': '5',
  'max-wals': '5',
  'downgrade-check-time': '5s',
  'quota-backend-bytes': '0',
  'backend-batch-interval': '0s',
  'backend-batch-limit': '0',
  'backend-bbolt-freelist-type': { '3.4': 'array', '3.5': 'map' },
  'auto-compaction-mode': 'periodic',
  'auto-compaction-retention': '0',
  'compaction-batch-limit': '0',
  'corrupt-check-time': '0s',
  'compact-hash-check-time': '1m',
  'max-txn-ops': '128',
  'max-request-bytes': '1572864',
  'max-concurrent-streams': '4294967295',
  'grpc-keepalive-min-time': '5s',
  'grpc-keepalive-interval': '2h',
  'grpc-keepalive-timeout': '20s',
  'enable-grpc-gateway': 'true',
  'warning-apply-duration': '100ms',
  'enable-v2': { '3.3': 'true', '3.4': 'false' },
  'v2-deprecation': { '3.5': 'not-yet', '3.6': 'write-only' },
  cors: { '3.4': '*' },
  'host-whitelist': '*',
  'tls-min-version': 'TLS1.2',
  'auth-token': 'simple',
  'auth-token-ttl': '300',
  'bcrypt-cost': '10',
  logger: { '3.4': 'capnslog', '3.5': 'zap' },
  'log-level': 'info',
  'log-format': 'json',
  'log-outputs': 'default',
  metrics: 'basic',
  'experimental-txn-mode-write-with-shared-buffer': 'true',
}
