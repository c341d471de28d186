import { type ButtonHTMLAttributes, type KeyboardEvent, type ReactNode, useEffect, useMemo, useSyncExternalStore } from 'react'
import { formatDuration } from '../calls/summary.js'
import { useLabels } from '../components/labels.js'
import type { Store } from '../core/store.js'
import { voiceLabelsOf } from './labels.js'
import type { Playback } from './playback.js'

/** An arrow key moves by a tenth of the duration, but at most by so many seconds. */
const maxSeekStep = 5
const seekDirections: Record<string, number> = { ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1 }

/** They are not among the kit's icons, which are part of the first load. */
const shapes = { play: 'M8 5l11 7-11 7z', pause: 'M7 5h2v14H7zM15 5h2v14h-2z', stop: 'M7 7h10v10H7z' }

export function useStateOf<State extends object>(store: Store<State>): State {
  const subscribe = useMemo(() => store.subscribe.bind(store), [store])
  return useSyncExternalStore(subscribe, () => store.state)
}

type ControlProps = { shape: keyof typeof shapes } & ButtonHTMLAttributes<HTMLButtonElement>

export function Control({ shape, ...props }: ControlProps): ReactNode {
  const label = voiceLabelsOf(useLabels())[shape]
  return (
    <button type="button" className="starling-tool" title={label} aria-label={label} {...props}>
      <svg className="starling-icon" viewBox="0 0 24 24" aria-hidden="true">
        <path d={shapes[shape]} fill="currentColor" />
      </svg>
    </button>
  )
}

/** The controls of a playback, which ends with them. `fallback` is shown if the audio cannot be played. */
export function Player({ playback, fallback, disabled }: { playback: Playback; fallback?: ReactNode; disabled?: boolean }): ReactNode {
  const labels = useLabels()
  const words = voiceLabelsOf(labels)
  const { phase, position, duration } = useStateOf(playback)
  useEffect(() => () => playback.close(), [playback])
  const time = `${formatDuration(position)} / ${formatDuration(Math.max(1, Math.round(duration)))}`
  const onKeyDown = (event: KeyboardEvent) => {
    const direction = seekDirections[event.key]
    if (!direction || event.altKey || event.metaKey) return
    event.preventDefault()
    event.stopPropagation() // the list would move the focus to another message
    playback.seek(position + direction * Math.min(maxSeekStep, duration / 10))
  }
  return (
    <>
      <fieldset className="starling-voice" dir="ltr" aria-label={labels.voiceMessage} data-phase={phase} disabled={disabled}>
        <Control shape={playback.active ? 'pause' : 'play'} onClick={() => (playback.active ? playback.pause() : playback.play())} />
        <input
          type="range"
          min={0}
          max={duration}
          step="any"
          value={position}
          aria-label={words.position}
          aria-valuetext={time}
          onChange={(event) => playback.seek(event.currentTarget.valueAsNumber)}
          onKeyDown={onKeyDown}
        />
        <small>{phase === 'loading' ? labels.loading : time}</small>
      </fieldset>
      {phase === 'failed' && <small role="alert">{words.cannotPlay}</small>}
      {phase === 'failed' && fallback}
    </>
  )
}
