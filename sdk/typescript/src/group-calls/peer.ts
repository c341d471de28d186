import type { Status } from './signaling.js'

// In milliseconds.
/** How long a new connection has to connect. */
const connectTimeout = 12_000
/** How long a connection may be interrupted. Browsers report that only after some seconds. */
const disconnectTimeout = 1500
/** How long a speaker stays marked, so that the mark does not flicker between words. */
const speakingHold = 600
/** The level below which a voice counts as silence: -50 dBov. */
const silence = 0.003

/** @internal One WebRTC connection to a node. It is negotiated once, so a change of device only replaces a track. */
export class Peer {
  readonly connection = new RTCPeerConnection({ iceTransportPolicy: 'relay', bundlePolicy: 'max-bundle' })
  readonly #voices = (['sendrecv', 'recvonly', 'recvonly'] as const).map((direction) => (
    this.connection.addTransceiver('audio', { direction })
  ))
  readonly #screen = this.connection.addTransceiver('video')
  readonly remoteAudio = this.#voices.map(({ receiver }) => receiver.track)
  readonly remoteScreen = this.#screen.receiver.track
  #offer?: RTCSessionDescriptionInit
  #deadline = Infinity
  #wasConnected = false
  #sent: (MediaStreamTrack | undefined)[] = []
  /** The last RTP timestamp of each source in each slot. */
  #timestamps = new Map<string, number>()
  readonly #spokeAt = new Map<number, number>()

  constructor(onChange: () => void) {
    this.connection.onconnectionstatechange = () => {
      if (this.connected) this.#deadline = Infinity
      else if (this.#wasConnected) this.#deadline = Math.min(this.#deadline, performance.now() + disconnectTimeout)
      this.#wasConnected ||= this.connected
      onChange()
    }
  }

  get connected(): boolean {
    return this.connection.connectionState === 'connected' && !this.#closedByNode
  }

  get failed(): boolean {
    return this.#closedByNode || this.connection.connectionState === 'failed' || performance.now() > this.#deadline
  }

  /** The end of DTLS does not change `connectionState`. */
  get #closedByNode(): boolean {
    return this.#screen.receiver.transport?.state === 'closed'
  }

  /** The offer has no candidates: gathering starts when the node has named its relay. */
  async offer(): Promise<string | undefined> {
    this.#offer = await this.connection.createOffer()
    return this.#offer.sdp
  }

  async accept({ relay, answer }: Status): Promise<void> {
    this.#deadline = performance.now() + connectTimeout
    this.connection.setConfiguration({ ...this.connection.getConfiguration(), iceServers: relay ? [relay] : [] })
    await this.connection.setLocalDescription(this.#offer)
    await this.connection.setRemoteDescription({ type: 'answer', sdp: answer })
  }

  send(voice?: MediaStreamTrack, screen?: MediaStreamTrack): void {
    const tracks = [voice, screen]
    for (const [i, { sender }] of [this.#voices[0]!, this.#screen].entries()) {
      // It fails only if the connection or the track has just ended.
      if (tracks[i] !== this.#sent[i]) sender.replaceTrack(tracks[i] ?? null).catch(() => {})
    }
    this.#sent = tracks
  }

  /** Notes who was heard since the last sample. The node names each packet's speaker in its CSRC. */
  sample(): void {
    const [now, timestamps] = [performance.now(), new Map<string, number>()]
    for (const [slot, { receiver }] of this.#voices.entries()) {
      const level = receiver.getSynchronizationSources()[0]?.audioLevel ?? 1
      for (const { source, rtpTimestamp } of receiver.getContributingSources()) {
        const key = `${slot}/${source}`
        timestamps.set(key, rtpTimestamp)
        if (rtpTimestamp !== this.#timestamps.get(key) && level > silence) this.#spokeAt.set(source, now)
      }
    }
    this.#timestamps = timestamps
    for (const [source, time] of this.#spokeAt) if (now - time > speakingHold) this.#spokeAt.delete(source)
  }

  isSpeaking(id: number): boolean {
    return this.#spokeAt.has(id)
  }
}
