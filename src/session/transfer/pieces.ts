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
  /** The number of plain pieces since the last packed one. */
  sincePacked: number
}

/** The download of a smaller file starts again after an interruption, and leaves nothing behind. */
export const largeBytes = 64 * 2 ** 20

const onePieceBytes = 16 * 2 ** 20

/** The longest pause within a piece, so that a dead network does not block the run for hours. */
export const stallMs = 60_000

export const firstPace: Pace = { trialBytes: 2 * 2 ** 20, sincePacked: 0 }

/**
 * Transfers a file from `offset` on. Whether compression pays depends on the link, the processors and the data, so both ways are measured.
 * `available` returns how much of the file exists: it waits until that is more than the offset, or the file is complete.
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

/** gzip is rarely faster. */
const fastBytesPerMs = 40_000
/** If the rest takes less, a trial of gzip can lose more than it gains. */
const worthTrialMs = 5000
/** Long enough for the round trip of its command not to matter. */
const pieceMs = 20_000
/** The time of a shorter piece is mostly that of its command. */
const reliableMs = 700
/** The receiver cannot slow the sender down, so all of a packed piece may wait in memory. */
const mostPackedBytes = 64 * 2 ** 20
/** A later part of the file may compress better. */
const retryAfterPieces = 6

export function nextPiece({ plain, packed, trialBytes }: Pace, leftBytes: number): Omit<Piece, 'offset'> {
  const isSlow = plain !== undefined && plain < fastBytesPerMs
  const isPacked = isSlow && (packed === undefined ? leftBytes / plain > worthTrialMs : packed > 1.1 * plain)
  const speed = isPacked ? packed : plain
  const length = speed === undefined ? trialBytes : Math.ceil(speed * pieceMs)
  return { length: isPacked ? Math.min(length, mostPackedBytes) : length, isPacked }
}

export function paceAfter(pace: Pace, { length, isPacked }: Omit<Piece, 'offset'>, durationMs: number): Pace {
  const speed = length / Math.max(1, durationMs)
  if (durationMs < reliableMs && speed < fastBytesPerMs)
    return length < pace.trialBytes ? pace : { ...pace, trialBytes: Math.min(4 * length, mostPackedBytes) }
  if (isPacked) return { ...pace, packed: speed, sincePacked: 0 }
  const sincePacked = pace.sincePacked + 1
  return { ...pace, plain: speed, packed: sincePacked < retryAfterPieces ? pace.packed : undefined, sincePacked }
}
