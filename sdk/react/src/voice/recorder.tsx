import { FileUpload, uploadQueueOf } from '@starling-im/client/uploads'
import { type ReactNode, useEffect, useRef, useState } from 'react'
import { formatDuration } from '../calls/summary.js'
import { Icon, IconButton } from '../components/icon.js'
import { useLabels } from '../components/labels.js'
import { Problem, useAction } from '../components/problem.js'
import type { Draft } from '../compose/drafts.js'
import { unsentOf } from '../core/unsent.js'
import { connected, useClient } from '../hooks/provider.js'
import type { defaultLabels } from '../labels/en.js'
import { keepFocusIn, useBeforePaint } from '../ui/effects.js'
import { Control, Player, useStateOf } from './controls.js'
import { voiceLabelsOf } from './labels.js'
import { Playback, pausePlayback } from './playback.js'
import { maxRecordingMinutes, Recording, type RecordingState } from './recording.js'

/** How often the elapsed time is updated, in milliseconds. */
const tickInterval = 250

export function startRecording(draft: Draft, labels: typeof defaultLabels, toast: (text: string) => void): void {
  const { recording, composers } = draft.state
  if (recording || composers === 0) return // the user has clicked twice or has left, while this code loaded
  pausePlayback()
  new Recording(draft, () => toast(voiceLabelsOf(labels).kept))
}

export interface RecorderProps {
  room: string
  thread?: number
  alsoInRoom: boolean
  draft: Draft
  recording: Recording
}

/** Takes the place of a composer's field while its draft has a recording. */
export function Recorder({ room, thread, alsoInRoom, draft, recording }: RecorderProps): ReactNode {
  const labels = useLabels()
  const words = voiceLabelsOf(labels)
  const client = useClient()
  const state = useStateOf(recording)
  const { phase, file } = state
  const bar = useBar(recording, phase)
  const [run, error] = useAction()
  const send = async () => {
    await recording.finish()
    const { file, durationMs } = recording.state
    if (!file) return
    const sender = connected(client)
    const { replyTo } = draft.state
    const upload = new FileUpload(sender.room(room), file, durationMs)
    try {
      // From here on the queue keeps the file, also if the upload fails.
      unsentOf(sender).add(uploadQueueOf(sender).send(room, '', [upload], { thread, replyTo, ...(alsoInRoom && { alsoInRoom }) }))
    } catch (cause) {
      upload.cancel()
      throw cause
    }
    recording.discard()
    if (replyTo) draft.cancel()
  }
  const notice = noticeOf(state, labels)
  return (
    <>
      <Problem error={error} />
      {notice && (
        <p className="starling-problem" role="alert">
          {notice}
        </p>
      )}
      <div ref={bar} className="starling-field starling-recorder" data-phase={phase}>
        <IconButton icon="trash" label={words.discard} onClick={() => recording.discard()} />
        {file ? <Preview file={file} durationMs={state.durationMs} /> : <Progress recording={recording} state={state} />}
        {/* Not the form's submission, which sends the text. */}
        <button
          type="submit"
          aria-label={words.send}
          disabled={phase === 'starting' || (phase === 'stopped' && !file)}
          onClick={(event) => {
            event.preventDefault()
            void run(send)
          }}
        >
          <Icon name="send" />
        </button>
      </div>
    </>
  )
}

function noticeOf({ problem, limitReached }: RecordingState, labels: typeof defaultLabels): string | undefined {
  const words = voiceLabelsOf(labels)
  if (problem === 'microphoneDenied' || problem === 'noMicrophone') return labels[problem]
  if (problem) return words[problem]
  return limitReached ? words.limitReached(maxRecordingMinutes) : undefined
}

/** Returns the ref of the recorder's element. It keeps the focus in the composer, whose buttons come and go. */
function useBar(recording: Recording, phase: RecordingState['phase']) {
  const bar = useRef<HTMLDivElement>(null)
  useEffect(() => {
    const element = bar.current
    if (!element) return
    const form = element.closest('form')
    // On a phone, a panel hides the composer. Nobody must be recorded without seeing it.
    const observer = new ResizeObserver(() => element.clientWidth === 0 && recording.stop())
    observer.observe(element)
    return () => {
      observer.disconnect()
      setTimeout(() => keepFocusIn(form, 'textarea'))
    }
  }, [recording])
  useEffect(() => {
    if (phase === 'starting' || phase === 'stopping') return
    const focused = document.activeElement
    if (focused instanceof HTMLElement && focused.closest('.starling-field[hidden]')) focused.blur()
    keepFocusIn(bar.current, '.starling-voice button')
    keepFocusIn(bar.current, 'button')
  }, [phase])
  return bar
}

function Progress({ recording, state: { phase, startedAt } }: { recording: Recording; state: RecordingState }): ReactNode {
  const words = voiceLabelsOf(useLabels())
  const [elapsed, setElapsed] = useState(0)
  useEffect(() => {
    if (phase !== 'recording') return
    const timer = setInterval(() => setElapsed(performance.now() - startedAt), tickInterval)
    return () => clearInterval(timer)
  }, [phase, startedAt])
  const running = phase === 'recording' || phase === 'stopping'
  return (
    <div className="starling-voice">
      {running && <Control shape="stop" onClick={() => recording.stop()} />}
      <span role="status">{running ? words.recording : phase === 'starting' && words.waitingForMicrophone}</span>
      {running && <small role="timer">{`${formatDuration(elapsed / 1000)} / ${formatDuration(maxRecordingMinutes * 60)}`}</small>}
    </div>
  )
}

function Preview({ file, durationMs }: { file: File; durationMs: number }): ReactNode {
  const [playback, setPlayback] = useState<Playback>()
  useBeforePaint(() => {
    const url = URL.createObjectURL(file)
    setPlayback(new Playback(async () => ({ url, until_ms: Infinity }), durationMs))
    return () => URL.revokeObjectURL(url)
  }, [file, durationMs])
  return playback && <Player playback={playback} />
}
