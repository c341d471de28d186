import type { Relay } from './signaling.js'

/** @internal One side's offer or answer, with the candidates so far. Each ICE restart begins a new round. */
export interface Description {
  round: number
  sdp?: string
  candidates: RTCIceCandidateInit[]
}

const maxCandidates = 32
const maxRelays = 4
/** How long an answered offer has to connect before ICE restarts, in milliseconds. */
const restartDelay = 8000

/** @internal The WebRTC connection. Only the caller offers, always with audio and video, so a change of device only replaces a track. */
export class Peer {
  readonly connection = new RTCPeerConnection({ iceTransportPolicy: 'relay', bundlePolicy: 'max-bundle' })
  local: Description = { round: 0, candidates: [] }
  #relays: Relay[] = []
  #remote = { round: 0, candidates: 0, time: 0 }

  constructor(private readonly isCaller: boolean, onChange: () => void) {
    if (isCaller) for (const kind of ['audio', 'video']) this.connection.addTransceiver(kind)
    this.connection.onconnectionstatechange = onChange
    this.connection.onicecandidate = ({ candidate }) => {
      if (!candidate?.candidate || this.local.candidates.length >= maxCandidates) return
      this.local.candidates.push(candidate.toJSON())
      onChange()
    }
  }

  get connected(): boolean {
    return this.connection.connectionState === 'connected'
  }

  /** Takes the next step of the negotiation, if there is one. Calls must not overlap. */
  async negotiate(relays: Relay[], remote?: Description): Promise<void> {
    const hasNewRelay = this.#addRelays(relays)
    if (this.#relays.length === 0) return
    if (remote?.sdp) await this.#accept(remote)
    const stalled = !this.connected && this.#remote.round === this.local.round && performance.now() - this.#remote.time > restartDelay
    if (this.isCaller && (hasNewRelay || stalled)) await this.#describe(this.local.round + 1, await this.connection.createOffer({ iceRestart: true }))
  }

  /** Sets the track that is sent, and returns the one that is received. */
  async exchange(kind: 'audio' | 'video', track: MediaStreamTrack | null = null): Promise<MediaStreamTrack | undefined> {
    const { sender, receiver } = this.connection.getTransceivers().find((t) => t.receiver.track.kind === kind) ?? {}
    if (sender?.track !== track && track?.readyState !== 'ended') await sender?.replaceTrack(track)
    return receiver?.track
  }

  /** Earlier relays stay, because a new leader lists only some at first. */
  #addRelays(relays: Relay[]): boolean {
    const added = relays.filter(({ node, urls, username }) => urls?.length && !this.#relays.some((old) => old.node === node && old.username === username))
    if (added.length === 0) return false
    this.#relays = [...added, ...this.#relays.filter((old) => !added.some(({ node }) => node === old.node))].slice(0, maxRelays)
    this.connection.setConfiguration({ ...this.connection.getConfiguration(), iceServers: this.#relays })
    return true
  }

  async #accept({ round, sdp, candidates }: Description): Promise<void> {
    if (round < this.local.round) return
    if (round > this.#remote.round) {
      await this.connection.setRemoteDescription({ type: this.isCaller ? 'answer' : 'offer', sdp })
      this.#remote = { round, candidates: 0, time: performance.now() }
      for (const transceiver of this.connection.getTransceivers()) transceiver.direction = 'sendrecv'
      if (!this.isCaller) await this.#describe(round, await this.connection.createAnswer())
    }
    for (const candidate of candidates.slice(this.#remote.candidates, maxCandidates)) {
      await this.connection.addIceCandidate(candidate).catch(() => {}) // it may be a late one of the round before
    }
    this.#remote.candidates = candidates.length
  }

  #describe(round: number, description: RTCSessionDescriptionInit): Promise<void> {
    this.local = { round, sdp: description.sdp, candidates: [] }
    return this.connection.setLocalDescription(description)
  }
}
