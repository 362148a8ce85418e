/**
 * `node --import` loads this file before etcd-deploy, which therefore needs no code for tests. After the line of the counted event
 * number KILL_AT the process sends itself KILL_SIGNAL, before it runs any other code.
 */
import { firstEvent, nthEvent, stepOf } from './kill-events.ts'
import { newMoments, type Hit } from './moments.ts'

const isNext = finder(process.env)
const signal = process.env['KILL_SIGNAL'] ?? 'SIGKILL'
const write = process.stdout.write
/** A later event may match too, and a second SIGINT would end the run at once. */
let isSent = false

function writeAndCount(this: typeof process.stdout, ...args: Parameters<typeof write>): boolean {
  const [chunk] = args
  // A write to a pipe with free buffer space is synchronous, so the line is complete before the signal.
  const more = write.apply(this, args)
  if (!isSent && isNext(typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString()) !== undefined)
    isSent = process.kill(process.pid, signal)
  return more
}

process.stdout.write = writeAndCount as typeof write

function finder({ KILL_AT, KILL_AT_STEP, KILL_AFTER, KILL_EXCEPT }: NodeJS.ProcessEnv): (piece: string) => unknown {
  if (KILL_AT_STEP !== undefined) return stepOf(KILL_AT_STEP)
  if (KILL_AFTER !== undefined) return firstEvent((event) => new RegExp(KILL_AFTER).test(JSON.stringify(event)))
  if (KILL_EXCEPT === undefined) return nthEvent(Number(KILL_AT))
  const momentOf = newMoments(JSON.parse(KILL_EXCEPT) as Hit)
  return firstEvent((event) => momentOf(event) !== undefined)
}
