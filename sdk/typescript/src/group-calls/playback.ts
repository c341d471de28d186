/** @internal Plays the call's audio. Each track has its own element: some browsers play only one of a stream. */
export class Playback {
  #elements: HTMLAudioElement[] = []
  #speaker = ''

  constructor(private readonly onBlocked: (blocked: boolean) => void) {}

  /** Replaces the tracks. */
  play(tracks: readonly MediaStreamTrack[]): void {
    for (const element of this.#elements) element.srcObject = null
    this.#elements = tracks.map((track) => Object.assign(new Audio(), { srcObject: new MediaStream([track]) }))
    if (this.#speaker) void this.setSpeaker(this.#speaker)
    this.resume()
  }

  resume(): void {
    this.onBlocked(false)
    for (const element of this.#elements) {
      element.play().catch(({ name }: Error) => name === 'NotAllowedError' && this.onBlocked(true))
    }
  }

  async setSpeaker(deviceId: string): Promise<boolean> {
    this.#speaker = deviceId
    try {
      await Promise.all(this.#elements.map((element) => element.setSinkId(deviceId)))
      return true
    } catch {
      return false
    }
  }
}
