/** Tests call the session without running the command line, which declares the features and their commands. */
import { program } from '#cli/program.ts'

program('0.0.0', () => {})
