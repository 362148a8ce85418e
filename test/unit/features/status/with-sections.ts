/** The functions of `status`, with the sections of all features. */
import * as evaluate from '#features/status/evaluate.ts'
import * as metrics from '#features/status/metrics-text.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import type { StatusReading } from '#features/status/reading.ts'
import { loadSections } from '#features/status/sections.ts'
import type { StatusDisplay } from '#features/status/text/status-table.ts'
import * as text from '#features/status/text/status-text.ts'

const sections = await loadSections()

export const statusOf = (reading: StatusReading): ClusterStatus => evaluate.statusOf(reading, sections)
export const statusText = (status: ClusterStatus, shown: StatusDisplay): string =>
  text.statusText(status, shown, sections)
export const metricsText = (clusters: readonly ClusterStatus[]): string => metrics.metricsText(clusters, sections)
