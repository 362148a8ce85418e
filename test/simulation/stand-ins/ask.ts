import { currentScene } from '../run-command.ts'

type Module = typeof import('#ui/ask.ts')

const real = (await import(`${import.meta.resolve('#ui/ask.ts')}?real`)) as Module

/** The simulated user answers the questions that `--yes` stands for. For all others there is no terminal. */
export const createAsk: Module['createAsk'] = (asking) => {
  const ask = real.createAsk(asking)
  return {
    ...ask,
    typed(question, expected, flag) {
      if (flag !== '--yes') return ask.typed(question, expected, flag)
      const { answer } = currentScene()
      return asking.given.has(flag) ? answer(question) : asking.aside(() => answer(question))
    },
  }
}
