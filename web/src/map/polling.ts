import { useCallback, useEffect, useState } from 'preact/hooks'
import type { Api, Hop, Traced } from './mesh'
import type { Wanted } from './ways'

/** Runs a task now, and again pause milliseconds after each run has ended. A hidden page skips the repeats. */
export function useRepeated(task: () => Promise<unknown>, pause: number) {
  useEffect(() => {
    let timer = 0
    let over = false
    const wait = () => over || (timer = setTimeout(() => (document.hidden ? wait() : run()), pause))
    const run = () => void task().then(wait, wait) // Watch reports failures
    run()
    return () => {
      over = true
      clearTimeout(timer)
    }
  }, [task, pause])
}

/** Keeps the list of traced messages, and the hops of the chosen one, up to date. */
export function useTraces(api: Api, pause: number) {
  const [messages, setMessages] = useState<Traced[]>([])
  const [wanted, setWanted] = useState<Wanted>({ room: '', seq: 0 })
  const [chosen, setChosen] = useState<Traced>()
  const [hops, setHops] = useState<Hop[]>([])
  // The list stands still while a message is open.
  const list = useCallback(async () => chosen || setMessages(await api.traces(wanted.room, wanted.seq)), [api, wanted, chosen])
  const follow = useCallback(async () => setHops(chosen ? await api.hops(chosen) : []), [api, chosen])
  useRepeated(list, pause)
  useRepeated(follow, pause)

  const choose = (message?: Traced) => {
    setHops([])
    setChosen(message)
  }
  /** With a seq, it also opens the message. Apps may have rooms of the same name: trace selects among them. */
  const find = async (w: Wanted, trace?: string) => {
    setWanted(w)
    const found = await api.traces(w.room, w.seq).catch(() => [])
    setMessages(found)
    choose(w.seq ? found.find((m) => !trace || m.trace === trace) : undefined)
  }
  return { messages, wanted, chosen, hops, choose, find }
}
