import type { FileToWrite } from '#base/durable-files.ts'
import type { MaintainJob } from './job.ts'
import type { Output } from './programs.ts'

/** The service manager of the controller, for the schedule of one cluster. */
export interface Scheduler {
  /** The file with the times. */
  timer: string
  /** The file with the command. */
  service: string
  /** The user may put variables with secrets there. */
  secretsFile: string
  /** Remarks for the user after the installation, such as where the output is. */
  notes: string[]
  /** Returns why this machine cannot run a timer, if so. With `mayChange`, removes the reason if possible. */
  obstacle(options: { mayChange: boolean }): Promise<string | undefined>
  /** Whether this text of `service` was written for the job's inventory. */
  isFor(job: MaintainJob, text: string): boolean
  /** Returns the interval that the timer will really keep. */
  intervalOf(wantedS: number): number
  files(job: MaintainJob, everyS: number): (FileToWrite & { content: string })[]
  /** Runs the job once with these options, in the environment of the timer. */
  runOnce(job: MaintainJob, options: readonly string[]): Promise<Output>
  /**
   * Starts the timer from its files, and a first run. That run records the schedule on the hosts, so that `status` can
   * report a timer that never fires.
   */
  start(): Promise<void>
  /** Stops the timer and deletes its files. */
  remove(): Promise<void>
}
