/** Tests call the session without running the command line, which declares the features and their commands. */
import { program } from '#cli/program.ts'
import { declaredCommands } from '#engine/command-traits.ts'

// This runs before each file, also if the files share their modules.
if (declaredCommands().size === 0) program('0.0.0', () => {})
