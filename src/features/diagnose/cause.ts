import type { DiagnosisFacts } from './facts.ts'
import type { FindingCode, FindingJson } from './model.ts'
import type { TimeSpan } from './spans.ts'

/** The rule that looks for one cause of trouble, such as a slow disk, in a recording. */
export interface Cause {
  finding: FindingCode
  /**
   * Causes that produce the same signs. If one of them is found at the same time and on the same host, this cause
   * counts as its effect, and is not reported.
   */
  explainedBy?: readonly FindingCode[]
  /** The cause is a risk, but explains no slow request and no election. */
  isLatent?: true
  /** The cause makes clients fail, so it is grave even if etcd logs no slow or failed request. */
  isGrave?: true
  /** The cause can raise the alarm NOSPACE. */
  fillsQuota?: true
  find(facts: DiagnosisFacts): Suspect[]
  /** Returns the advice for the user. `span` is the time of the worst occurrence. */
  next(span: TimeSpan): string[]
}

/** One occurrence of a cause. */
export interface Suspect extends Pick<FindingJson, 'hosts' | 'certainty' | 'message'> {
  span: TimeSpan
  /** Occurrences with different subjects are separate findings. */
  subject?: string | undefined
  /** The occurrence is reported, but is not grave, and explains no other suspect. */
  isHarmless?: boolean
  /** Extends `Cause.explainedBy` for this occurrence. */
  explainedBy?: readonly FindingCode[]
  /** Advice that is printed before that of `Cause.next`. */
  next?: string[]
  /** Lines that are `false` or undefined are left out. */
  evidence: (string | false | undefined)[]
}
