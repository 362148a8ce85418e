/** The release that `init` offers, and that help texts and examples show. */
export const recommendedRelease = '3.6.18'

/** The last release of the oldest supported minor version. `adopt` writes it if the running release is unsupported. */
export const oldestRelease = '3.3.27'

/** Later than every real release. The tables are open-ended, so a lookup with it finds their newest entry. */
export const futureRelease = '3.999.0'
