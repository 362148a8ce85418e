/** A part of a file that one command transfers. */
export interface FilePiece {
  offset: number
  length: number
  /** The piece is compressed with gzip for the transfer. */
  isPacked: boolean
}

/**
 * The speeds that were measured with the pieces so far, without and with gzip, in bytes of the file per millisecond.
 */
export interface Pace {
  plain?: number | undefined
  packed?: number | undefined
  /** The length of a piece whose speed is not known yet. */
  trialBytes: number
  /** The number of pieces since both speeds are known. */
  pieces: number
}

/**
 * From this size on, an interrupted download is kept and resumed. A smaller one starts again, and leaves nothing
 * behind.
 */
export const largeBytes = 64 * 2 ** 20

/** A smaller file is sent in one piece. */
const onePieceBytes = 16 * 2 ** 20

/** The longest pause within a piece, so that a dead network does not block the run for hours. */
export const stallMs = 60_000

export const firstPace: Pace = { trialBytes: 2 * 2 ** 20, pieces: 0 }

/**
 * Transfers a file in pieces, from `offset` on. Whether compression pays depends on the link, the processors and the
 * data, so the first pieces measure both ways, and the later ones use the faster. `available` is for a file that is
 * still being written: it returns the size so far, once that exceeds the offset or the file is complete.
 */
export async function inPieces(
  file: { offset: number; sizeBytes: number; available?: (offset: number) => Promise<number> },
  move: (piece: FilePiece) => Promise<void>,
): Promise<void> {
  let pace = file.sizeBytes < onePieceBytes ? { ...firstPace, trialBytes: onePieceBytes } : firstPace
  for (let { offset } = file; ;) {
    const availableBytes = ((await file.available?.(offset)) ?? file.sizeBytes) - offset
    if (availableBytes <= 0) return
    const { length, isPacked } = nextPiece(pace, file.sizeBytes - offset)
    const piece = { offset, length: Math.min(length, availableBytes), isPacked }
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
const maxPackedBytes = 64 * 2 ** 20
/**
 * The slower transfer method is tried again after these numbers of pieces, because a machine's load may have distorted
 * the measurement, and a later part of the file may compress better.
 */
const retriedAt = new Set([1, 6, 24, 96, 384])
/** The duration of such a short trial piece. */
const retryMs = 1500

/** gzip is used only if it is faster by this factor. */
const leastGzipGain = 1.1

/**
 * Chooses the length and the method of the next piece: measures without gzip, then with it, and then uses the faster.
 */
export function nextPiece(
  { plain, packed, trialBytes, pieces }: Pace,
  remainingBytes: number,
): Omit<FilePiece, 'offset'> {
  if (plain === undefined) return { length: trialBytes, isPacked: false }
  const pieceLasting = (isPacked: boolean, ms: number): Omit<FilePiece, 'offset'> => {
    if (!isPacked) return { length: Math.ceil(plain * ms), isPacked }
    return { length: Math.min(packed === undefined ? trialBytes : Math.ceil(packed * ms), maxPackedBytes), isPacked }
  }
  if (plain >= fastBytesPerMs) return pieceLasting(false, pieceMs)
  const isWorthTrial = remainingBytes / Math.max(plain, packed ?? 0) > worthTrialMs
  if (packed === undefined) return pieceLasting(isWorthTrial, pieceMs)
  const packedWins = packed > leastGzipGain * plain
  if (isWorthTrial && retriedAt.has(pieces)) return pieceLasting(!packedWins, retryMs)
  // The first piece after both measurements is short, as the first retry of the slower method follows it.
  return pieceLasting(packedWins, pieces === 0 ? retryMs : pieceMs)
}

/** Updates the speeds with a finished piece. If it was too short to measure, the next trial is four times as long. */
export function paceAfter(before: Pace, { length, isPacked }: Omit<FilePiece, 'offset'>, durationMs: number): Pace {
  const pace = before.packed === undefined ? before : { ...before, pieces: before.pieces + 1 }
  const speed = length / Math.max(1, durationMs)
  const method = isPacked ? 'packed' : 'plain'
  // A piece that was too quick to measure only gives a lower bound. Use that if it exceeds the known speed, or, without
  // one, shows a fast connection.
  if (durationMs >= reliableMs || speed >= (pace[method] ?? fastBytesPerMs)) return { ...pace, [method]: speed }
  return length < pace.trialBytes ? pace : { ...pace, trialBytes: Math.min(4 * length, maxPackedBytes) }
}
