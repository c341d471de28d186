/** What a call's video shows. */
export type VideoSource = 'camera' | 'screen'

/**
 * What the user should be told. `noWebRTC`: the browser lacks WebRTC, or the page is not served over HTTPS.
 * `noRelay`: there is no node that both devices reach. `failed`: see {@link CallState.error}.
 */
export type CallProblem = 'microphoneDenied' | 'noMicrophone' | 'cameraDenied' | 'noCamera' | 'noScreen' | 'noWebRTC' | 'noRelay' | 'connectionLost' | 'failed'

/** A call on this device. Each change replaces the object. */
export interface CallState {
  /** `incoming` rings here, `starting` waits for the microphone and the node, and `ringing` waits for the other user. */
  phase: 'incoming' | 'starting' | 'ringing' | 'connecting' | 'connected' | 'reconnecting' | 'ended'
  /** How the call ended, unless this device ended it. `elsewhere`: another of the user's devices answered. */
  outcome?: 'declined' | 'missed' | 'ended' | 'elsewhere'
  problem?: CallProblem
  error?: Error
  /** When media first flowed. */
  since?: Date
  muted?: boolean
  video?: VideoSource
  localAudio?: MediaStreamTrack
  localVideo?: MediaStreamTrack
  remoteMuted?: boolean
  remoteAudio?: MediaStreamTrack
  /** Undefined while the other user sends no video. */
  remoteVideo?: MediaStreamTrack
}
