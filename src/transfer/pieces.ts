/** A part of a file that one command transfers. */
export interface Piece {
  offset: number
  length: number
  /** Compressed with gzip on the way. */
  isPacked: boolean
}

/** What the pieces so far have shown. Speeds are bytes of the file per millisecond. */
export interface Pace {
  plain?: number | undefined
  packed?: number | undefined
  /** The length of a piece whose speed is not known yet. */
  trialBytes: number
  /** The number of pieces since both speeds are known. */
  pieces: number
}

/** The download of a smaller file starts again after an interruption, and leaves nothing behind. */
export const largeBytes = 64 * 2 ** 20

const onePieceBytes = 16 * 2 ** 20

/** The longest pause within a piece, so that a dead network does not block the run for hours. */
export const stallMs = 60_000

export const firstPace: Pace = { trialBytes: 2 * 2 ** 20, pieces: 0 }

/**
 * Transfers a file from `offset` on. Whether compression pays depends on the link, the processors and the data, so both
 * ways are measured. `available` returns how much of the file exists: it waits until that is more than the offset, or
 * the file is complete.
 */
export async function inPieces(
  file: { offset: number; sizeBytes: number; available?: (offset: number) => Promise<number> },
  move: (piece: Piece) => Promise<void>,
): Promise<void> {
  let pace = file.sizeBytes < onePieceBytes ? { ...firstPace, trialBytes: onePieceBytes } : firstPace
  for (let { offset } = file; ;) {
    const left = ((await file.available?.(offset)) ?? file.sizeBytes) - offset
    if (left <= 0) return
    const { length, isPacked } = nextPiece(pace, file.sizeBytes - offset)
    const piece = { offset, length: Math.min(length, left), isPacked }
    const begunMs = performance.now()
    await move(piece)
    pace = paceAfter(pace, piece, performance.now() - begunMs)
    offset += piece.length
  }
}

/** From this speed on, compression is not tried, because gzip is rarely faster than such a connection. */
const fastBytesPerMs = 40_000
/** gzip is not tried if the rest of the transfer takes less than this, as the trial could cost more than it saves. */
const worthTrialMs = 5000
/** The target duration of a piece: long enough that the round trip of its command does not matter. */
const pieceMs = 20_000
/** A shorter piece gives no reliable speed, because starting its command takes most of the time. */
const reliableMs = 700
/** The receiver cannot slow the sender down, so all of a packed piece may wait in memory. */
const mostPackedBytes = 64 * 2 ** 20
/**
 * The slower transfer method is tried again after these numbers of pieces, because a machine's load may have distorted
 * the measurement, and a later part of the file may compress better.
 */
const retriedAt = new Set([1, 6, 24, 96, 384])
const retryMs = 1500

export function nextPiece({ plain, packed, trialBytes, pieces }: Pace, leftBytes: number): Omit<Piece, 'offset'> {
  if (plain === undefined) return { length: trialBytes, isPacked: false }
  const piece = (isPacked: boolean, ms: number): Omit<Piece, 'offset'> => {
    if (!isPacked) return { length: Math.ceil(plain * ms), isPacked }
    return { length: Math.min(packed === undefined ? trialBytes : Math.ceil(packed * ms), mostPackedBytes), isPacked }
  }
  if (plain >= fastBytesPerMs) return piece(false, pieceMs)
  const isWorthTrial = leftBytes / Math.max(plain, packed ?? 0) > worthTrialMs
  if (packed === undefined) return piece(isWorthTrial, pieceMs)
  const packedWins = packed > 1.1 * plain
  if (isWorthTrial && retriedAt.has(pieces)) return piece(!packedWins, retryMs)
  return piece(packedWins, pieces === 0 ? retryMs : pieceMs)
}

export function paceAfter(before: Pace, { length, isPacked }: Omit<Piece, 'offset'>, durationMs: number): Pace {
  const pace = before.packed === undefined ? before : { ...before, pieces: before.pieces + 1 }
  const speed = length / Math.max(1, durationMs)
  const way = isPacked ? 'packed' : 'plain'
  // A short piece only shows that the speed is at least this high.
  if (durationMs >= reliableMs || speed >= (pace[way] ?? fastBytesPerMs)) return { ...pace, [way]: speed }
  return length < pace.trialBytes ? pace : { ...pace, trialBytes: Math.min(4 * length, mostPackedBytes) }
}
