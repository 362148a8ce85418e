import { usageError } from '#base/errors.ts'

/** Returns etcd's environment variable for a flag: `data-dir` → `ETCD_DATA_DIR`. */
export function envName(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`
}

/** Returns one line of a systemd EnvironmentFile. A POSIX shell reads the same value from it. */
export function envFileLine(name: string, value: string): string {
  if (!fitsEnvFile(value)) {
    throw usageError(
      `${name} cannot be written to an environment file: it contains a line break or another control character`,
    )
  }
  return `${name}=${isPlain(value) ? value : quote(value)}`
}

/** systemd misreads files that are not UTF-8, and values with line breaks. */
export function fitsEnvFile(value: string): boolean {
  // oxlint-disable-next-line no-control-regex
  return value.isWellFormed() && !/[\u0000-\u001f\u007f-\u009f\u2028\u2029]/.test(value)
}

function isPlain(value: string): boolean {
  return /^[\w.,:/=@%+-]+$/.test(value)
}

/** Within double quotes, systemd (also 219) and shells remove a backslash before these four characters. */
function quote(value: string): string {
  return `"${value.replaceAll(/["\\$`]/g, String.raw`\$&`)}"`
}
