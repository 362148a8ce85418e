export interface Size {
  members: number
  keys: number
  meanValueBytes: number
  leases: number
  users: number
  /** On all hosts together. */
  backups: number
}

/** With 760 bytes, a key takes about 1 kB in the database. `tenth` has the members of `large`, so that only the data differs. */
export const sizes = {
  small: { members: 3, keys: 1000, meanValueBytes: 760, leases: 10, users: 2, backups: 3 },
  tenth: { members: 7, keys: 100_000, meanValueBytes: 760, leases: 10_000, users: 200, backups: 200 },
  large: { members: 7, keys: 1_000_000, meanValueBytes: 760, leases: 100_000, users: 2000, backups: 2000 },
  million: { members: 3, keys: 1_000_000, meanValueBytes: 16, leases: 0, users: 0, backups: 0 },
} as const satisfies Record<string, Size>
export type SizeName = keyof typeof sizes

export const sizeNames = Object.keys(sizes) as SizeName[]
