export interface Alert {
  name: string
  /** The problem, with the templates of Prometheus. */
  summary: string
  /** What to do, as plain text. */
  next: string
  warning?: Condition
  critical?: Condition
}

type Condition = readonly [expression: string, lasting: string]

export interface Rule {
  alert: string
  expr: string
  for: string
  labels: { severity: 'warning' | 'critical' }
  annotations: { summary: string; description: string }
}

/** One rule for each severity. */
export function rulesOf(cluster: string, alerts: readonly Alert[]): Rule[] {
  return alerts.flatMap((alert) =>
    (['warning', 'critical'] as const).flatMap((severity) => {
      const condition = alert[severity]
      if (condition === undefined) return []
      const summary = `etcd ${cluster}: ${alert.summary}`
      const annotations = { summary, description: `${summary}. ${literal(alert.next)}` }
      return [{ alert: alert.name, expr: condition[0], for: condition[1], labels: { severity }, annotations }]
    }),
  )
}

/** Escapes double braces. Prometheus runs annotations as templates, and the path of an inventory may contain braces. */
function literal(text: string): string {
  return text.replaceAll(/\{{2,}/g, '{{ "$&" }}')
}

export const member = '{{ $labels.member }}'
export const duration = '{{ $value | humanizeDuration }}'
export const share = '{{ $value | humanizePercentage }}'
