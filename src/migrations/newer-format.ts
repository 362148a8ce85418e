import { DeployError, exitCode } from '#base/errors.ts'

/** Refuses a store of a later release. This program would misread it, or drop parts of it with the next write. */
export class NewerFormat extends DeployError {
  /** `store` is a path, or words such as "the shared state". */
  constructor(store: string) {
    super({
      message: `${store} was written by a newer etcd-deploy`,
      next: 'update etcd-deploy',
      exitCode: exitCode.refused,
    })
  }
}
