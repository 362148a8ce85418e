import type { Duplex } from 'node:stream'

/** An SSH connection to one host, for the rest of the program. Only `src/host` knows SSH, quoting and sudo. */
export interface Host {
  readonly name: string
  /** `user@host:port`, for messages. */
  readonly target: string
  /** The host's SSH host keys that are known from the login, in base64. */
  readonly hostKeys?: readonly string[]
  /** The fingerprint of the user's key that the host has accepted, if the login used one and it is known. */
  readonly userKey?: string | undefined
  /**
   * Runs several POSIX shell scripts ("blocks") in order, as root (through sudo if the SSH user is not root), in one
   * command and one round trip. A failed block is a result. The promise rejects only after a lost connection, a refused
   * sudo, a missed deadline or an abort.
   */
  run(blocks: readonly Script[], options: RunOptions): Promise<RunResult>
  /**
   * Runs one command with exactly these words and passes its output on immediately, without keeping any. The command
   * ends with the connection. Rejects if the command could not be started or the connection was lost.
   */
  stream(words: readonly string[], options: StreamOptions): Promise<StreamEnd>
  /**
   * Takes the host's lock, which keeps two runs of etcd-deploy from changing it at the same time, and runs the blocks
   * (without files) in the same command. A process on the host holds the lock until `release`, until the connection
   * ends, or until no keep-alive has arrived for 50 s. The next run that takes the lock first ends our remaining
   * scripts.
   */
  lock(fence: Fence, blocks: readonly Script[], options: LockOptions): Promise<Locked | HeldByOther>
  /** Opens a TCP connection through sshd, for TLS handshakes. Rejects with `ForwardingRefused` if sshd forbids it. */
  dial(address: string, port: number, signal: AbortSignal): Promise<Duplex>
  /**
   * Works like `dial`, but through a command of the SSH user, for an sshd that forbids forwarding. It needs bash on the
   * host and one SSH session.
   */
  dialByShell?(address: string, port: number, signal: AbortSignal): Promise<Duplex>
  /** The commands and bytes of this connection so far. */
  readonly cost: { commands: number; bytesSent: number; bytesReceived: number }
  close(): void
  /** Settles when either side has ended the connection. */
  readonly ended?: Promise<unknown>
}

/** A script is sent on stdin, never in argv. Its values are positional parameters ($1, $2, …), never interpolated. */
export interface Script {
  /**
   * The script is POSIX sh. It runs in a subshell with `set -eu`, LC_ALL=C, umask 077, a full PATH and the functions of
   * prelude.sh.
   */
  text: string
  args?: readonly string[]
  /**
   * Installed when the script calls `install_files`: each file is written beside its target, verified by checksum and
   * synced, then all are renamed together. If the script does not call it (`[ … ] || install_files`), the host ignores
   * the files.
   */
  files?: readonly FilePut[]
  /**
   * The script changes files. Before it counts as ended, the host syncs the file systems of the system's directories,
   * of its files, and of its arguments that are absolute paths. The engine sets this for each change, and for each
   * script with a fence or with files.
   */
  changes?: boolean
}

/** A file to install on a host. Its directory must exist. */
export interface FilePut {
  path: string
  content: FileContent
  mode: number
  owner: string
  group: string
}

/**
 * Bytes in memory, or a large file on the controller that is streamed. Checksums are in hex; BLAKE2b (512 bits) is for
 * hosts with b2sum. If there is a compressed copy (`gzip`), it is sent instead and unpacked on the host; the checksums
 * are those of the unpacked file.
 */
export type FileContent =
  | { kind: 'bytes'; bytes: Uint8Array; sha256: string }
  | {
      kind: 'file'
      path: string
      size: number
      sha256: string
      blake2b?: string | undefined
      gzip?: { path: string; size: number }
    }

export interface RunOptions {
  /** The purpose of the command, for --verbose and errors, such as 'read the host'. */
  what: string
  signal: AbortSignal
  /** The deadline for the whole command. Any progress extends it: see `onUpload`, `onProgress` and `stdoutTo`. */
  timeoutMs: number
  /** With `stop`, the default, the blocks after a failed one do not run. */
  afterFailure?: 'stop' | 'continue'
  /**
   * The blocks only read, and are independent of each other, so further such blocks can be added to the same command.
   */
  isProbe?: true
  onBlock?: (index: number, phase: 'begin' | 'end', code?: number) => void
  /** Receives each line of a block's stdout as soon as it is complete. */
  onLine?: (index: number, line: string) => void
  /** Receives the number of bytes of file content sent so far, and their total. */
  onUpload?: (sent: number, total: number) => void
  /** After a script calls `report_growth TOTAL PATH`, receives the bytes by which that file or directory has grown. */
  onProgress?: (done: number, total: number) => void
  /**
   * The script reads these bytes from descriptor 3. It gets no end of file, so it must know their number. This works
   * only for a single block without files.
   */
  input?: AsyncIterable<Uint8Array>
  /**
   * Receives stdout, such as a snapshot, which the result then lacks. This works only for a single block without files,
   * because under sudo the output and the files need the same private pipe.
   */
  stdoutTo?: (chunk: Uint8Array) => void
  /**
   * Required for scripts that change the host: the script refuses to run if this run no longer holds the lock. Such a
   * script must change its user with runuser or setpriv, not sudo. The next holder of the lock finds its child
   * processes by an inherited file descriptor, which sudo would close.
   */
  fence?: Fence
}

export interface RunResult {
  /** Has an entry for each block that ran. */
  blocks: { code: number; stdout: string }[]
  /** The end of the stderr of all blocks. */
  stderr: string
  durationMs: number
}

export interface StreamOptions {
  /** The purpose of the command, for --verbose and errors. */
  what: string
  /** Also ends the command on the host. */
  signal: AbortSignal
  /** The deadline for the start of the command. Afterwards it may run without limit. */
  timeoutMs: number
  /** While the returned promise is pending, no more output is read from the host. */
  onOutput: (stream: OutputStream, bytes: Uint8Array) => Promise<void> | undefined
}

export type OutputStream = 'stdout' | 'stderr'

/** `ended`: whether the host confirmed that the command has ended. */
export type StreamEnd = { kind: 'exit'; code: number } | { kind: 'interrupted'; ended: boolean }

/**
 * Identifies a run's lock on a host. It serves as a fencing token: a script with a fence runs only while that run holds
 * the lock.
 */
export interface Fence {
  /** The directory of the lock on the host, below /run. */
  dir: string
  /** This run's random token. */
  token: string
  /** Describes the holder to other users, such as `ana@laptop, up, since 12:04`. */
  holder: string
  /** Where to look for the temporary files of an interrupted run, if a power cut has lost their list in /run. */
  folders?: readonly string[]
  log?: LockLog | undefined
  keeper?: LockKeeper
}

/**
 * A log file on each host, to which the process that holds the lock appends lines. This costs no round trip and never
 * fails a run.
 */
export interface LockLog {
  path: string
  /** Runs when a host's lock is taken. The returned function runs just before the release, even of a lost lock. */
  open(host: string, append: (line: string) => void): (isHeld: boolean) => void
  /** Called before each script that runs under the lock. */
  onChange(): void
}

/** Hooks that run when a run takes, uses and releases its locks, for example to update the hosts' copy of `pki/`. */
export interface LockKeeper {
  /** Runs on each host in the command that takes its lock. It must not fail. */
  probe: Script
  /** Receives the output of the probe by host, when the run has all locks. If it throws, they are released. */
  taken(probed: ReadonlyMap<string, string>): Promise<void>
  /** Runs before each script with this fence. */
  beforeChange(): Promise<void>
  /** Never throws. */
  beforeRelease(): Promise<void>
}

export type LockOptions = Pick<RunOptions, 'what' | 'signal' | 'timeoutMs'>

export interface Locked {
  kind: 'locked'
  result: RunResult
  /** Resolves if the lock was lost without `release`: the connection ended, or the process on the host was killed. */
  lost: Promise<Error>
  release(): Promise<void>
}

export interface HeldByOther {
  kind: 'held-by-other'
  holder: string
}

/** An unreachable host is a value, not an exception, because it is part of the observed state. */
export type Connection = { kind: 'connected'; host: Host } | { kind: 'unreachable'; error: Error }
