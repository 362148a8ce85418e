/** Tests call the session without the command line, which otherwise hands it the features. */
import { allFeatures } from '../src/features/all.ts'
import { useFeatures } from '../src/session/feature.ts'

useFeatures(allFeatures)
