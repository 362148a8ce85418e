/** The functions of `status`, with the sections of all features. */
import * as evaluate from '../../../../src/features/status/evaluate.ts'
import * as metrics from '../../../../src/features/status/metrics-text.ts'
import type { ClusterStatus } from '../../../../src/features/status/model.ts'
import type { StatusReading } from '../../../../src/features/status/reading.ts'
import { loadSections } from '../../../../src/features/status/sections.ts'
import type { Shown } from '../../../../src/features/status/text/status-table.ts'
import * as text from '../../../../src/features/status/text/status-text.ts'

const sections = await loadSections()

export const statusOf = (reading: StatusReading): ClusterStatus => evaluate.statusOf(reading, sections)
export const statusText = (status: ClusterStatus, shown: Shown): string => text.statusText(status, shown, sections)
export const metricsText = (clusters: readonly ClusterStatus[]): string => metrics.metricsText(clusters, sections)
