type Values = Readonly<Record<string, string>>

/**
 * Warns of numbers that were probably meant in another unit than etcd's. A value with a unit is never doubted, so users
 * can confirm an unusual one. `values` are the valid settings, in etcd's own form.
 */
export function unitWarnings(settings: Readonly<Record<string, unknown>>, values: Values): string[] {
  return Object.entries(values).flatMap(([name, value]) => {
    // Check only values that were written as a bare number. This skips 0 too, which means the default or off.
    if (String(settings[name]).trim().replace(/^0+/, '') !== value) return []
    const hint = unitHints[name.replace(/^experimental-/, '')]?.(Number(value), values)
    return typeof hint === 'string' ? [`${name}: ${value} means ${value} ${hint}`] : []
  })
}

const unitHints: Partial<Record<string, (count: number, values: Values) => string | false>> = {
  'quota-backend-bytes': (bytes) =>
    bytes < 16 * 2 ** 20 && "bytes, and etcd rejects all writes above that size: add a unit, as in '8GiB'",
  'max-request-bytes': (bytes) =>
    bytes < 64 * 2 ** 10 && "bytes, and etcd rejects larger requests: add a unit, as in '10MiB'",
  'heartbeat-interval': (ms) => ms < 10 && "ms: add a unit, as in '100ms'",
  'election-timeout': (ms) => ms < 100 && "ms, so that each short delay causes an election: add a unit, as in '1s'",
  'auth-token-ttl': (seconds) => (seconds < 30 || seconds > 30 * 86_400) && "seconds: add a unit, as in '5m'",
  'bootstrap-defrag-threshold-megabytes': (megabytes) =>
    megabytes > 100_000 && 'megabytes, which no database reaches: do not write it in bytes',
  'auto-compaction-retention': (count, values) =>
    values['auto-compaction-mode'] === 'revision'
      ? count <= 24 && "revisions, so that watches lose their place: for hours, set 'auto-compaction-mode': 'periodic'"
      : count > 31 * 24 &&
        `hours (${Math.round(count / 24)} days): add a unit, as in '1h', or set 'auto-compaction-mode': 'revision'`,
}
