import type { CallProblem, VideoSource } from './state.js'

type Source = VideoSource | 'microphone'

/** @internal Owns one captured track. Of overlapping requests the last wins, and the tracks of the others are stopped. */
export class Capture {
  track?: MediaStreamTrack
  source?: Source
  #request = 0
  #deviceId?: string

  /** `onEnded` reports an unplugged device, a revoked permission or the browser's "Stop sharing". */
  constructor(private readonly onEnded: () => void) {}

  /** Replaces the track, and returns why that failed. */
  async open(source: Source, deviceId?: string): Promise<CallProblem | undefined> {
    // Phones open only one camera at a time. The screen picker can be cancelled, so the camera stays on until then.
    if (source !== 'screen') this.stop()
    const request = ++this.#request
    try {
      const [track] = (await capture(source, deviceId ? { exact: deviceId } : this.#deviceId)).getTracks()
      if (request !== this.#request) return void track?.stop()
      this.use(source, track)
      this.#deviceId = deviceId ?? this.#deviceId
      return undefined
    } catch (e) {
      return request === this.#request ? problemOf(source, (e as Error).name === 'NotAllowedError') : undefined
    }
  }

  /** Replaces the track with one that is already open. */
  use(source: Source, track?: MediaStreamTrack): void {
    if (track === this.track) this.track = undefined // it must not be stopped
    this.stop()
    track?.addEventListener('ended', this.onEnded)
    this.track = track
    this.source = source
  }

  stop(): void {
    this.#request++
    this.track?.stop()
    this.track = this.source = undefined
  }
}

function capture(source: Source, deviceId?: ConstrainDOMString): Promise<MediaStream> {
  if (source === 'screen') return navigator.mediaDevices.getDisplayMedia({ video: true })
  return navigator.mediaDevices.getUserMedia(source === 'camera' ? { video: deviceId ? { deviceId } : { facingMode: 'user' } } : { audio: { deviceId } })
}

function problemOf(source: Source, denied: boolean): CallProblem | undefined {
  if (source === 'screen') return denied ? undefined : 'noScreen' // closing the picker counts as denying
  if (source === 'camera') return denied ? 'cameraDenied' : 'noCamera'
  return denied ? 'microphoneDenied' : 'noMicrophone'
}
