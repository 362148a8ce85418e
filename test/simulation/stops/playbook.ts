import restart from '../../../playbooks/restart.ts'

/** A user's playbook that restarts all members. */
export default restart(Date.now())
