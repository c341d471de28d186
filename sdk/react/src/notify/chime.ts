import { sleep } from './wait.js'

/** The pitch of each note in hertz, and its start in seconds. */
const notes = [
  [784, 0],
  [1175, 0.11],
] as const
const noteSeconds = 0.4
/** Alerts within this many milliseconds share a sound. */
const chimeInterval = 1000
/** A browser that forbids sound never starts it. In milliseconds. */
const startTimeout = 500

let playing: Promise<boolean> | undefined

/** Plays a short sound, and reports whether the browser allowed it. Most do only after the user has clicked or typed in the page. */
export function chime(): Promise<boolean> {
  playing ??= play().catch(() => false)
  return playing
}

async function play(): Promise<boolean> {
  let context: AudioContext | undefined
  try {
    context = new AudioContext()
    await Promise.race([context.resume(), sleep(startTimeout)])
    if (context.state !== 'running') return false
    for (const [frequency, offset] of notes) {
      const [tone, volume, at] = [new OscillatorNode(context, { frequency }), new GainNode(context), context.currentTime + offset]
      volume.gain.setValueAtTime(0.2, at).exponentialRampToValueAtTime(0.001, at + noteSeconds)
      tone.connect(volume).connect(context.destination)
      tone.start(at)
      tone.stop(at + noteSeconds)
    }
    return true
  } finally {
    setTimeout(() => {
      playing = undefined
      void context?.close()
    }, chimeInterval)
  }
}
