import type { StatusSection } from '#session/status-section.ts'
import { clientCertificatesSection } from './client-certificates.ts'
import { deliveriesSection } from './deliveries.ts'

export const clientSections: readonly StatusSection[] = [deliveriesSection, clientCertificatesSection]
