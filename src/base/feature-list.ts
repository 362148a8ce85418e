let list: readonly object[] | undefined

/** Registers the features when the program starts, because the lower layers may not import from `features/`. */
export function useFeatures(all: readonly object[]): void {
  if (list !== undefined && list !== all) throw new Error('the list of features cannot be replaced')
  list = Object.freeze(all)
}

/** `Part` must be `Feature` or an interface that it extends, so that the compiler checks each declaration. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters
export function featuresAs<Part extends object>(): readonly Part[] {
  if (list === undefined) throw new Error('useFeatures was not called')
  return list as readonly Part[]
}
