// Participants of a group call, several in one page. Each sends its own tone, and analyses what it receives.
import { joinGroupCall, watchGroupCall } from '../../../sdk/typescript/dist/group-calls.js'
import { connect, webSocket, webTransport } from '../../../sdk/typescript/dist/starling.js'

const sampleRate = 48_000
const fftSize = 4096
/** The level above which a tone counts as heard, in decibels. The quietest tone has about -44. */
const audible = -55
const screenColor = [0, 160, 0]

const people = new Map()
const connections = []
let audio
let setup

/** `users` are all participants, also those of other pages. The page uses only relays of this `protocol`. */
export async function prepare(options) {
  setup = options
  audio = new AudioContext({ sampleRate })
  const button = Object.assign(document.createElement('button'), { textContent: 'Play' })
  button.onclick = () => audio.resume()
  document.body.replaceChildren(button)
  window.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(config) {
      super(config)
      connections.push(this)
    }
    setConfiguration(config) {
      const usable = (url) => url.endsWith(`transport=${setup.protocol}`)
      const iceServers = config.iceServers.map((server) => ({ ...server, urls: server.urls.filter(usable) }))
      super.setConfiguration({ ...config, iceServers })
    }
  }
}

export const hasAudio = () => audio.state === 'running'

const toneOf = (user) => 490 + 190 * setup.users.indexOf(user)

/** Connects as the chat page of a development cluster does, but in the given order of nodes. */
async function connectTo(servers, token) {
  const endpoints = await (await fetch('/servers.json')).json()
  const bootstrap = await (await fetch('/v1/bootstrap', { headers: { Authorization: `Bearer ${token}` } })).json()
  const quic = webTransport(bootstrap.certificate_hashes)
  const dial = (origin, ...rest) => quic.dial(endpoints.find(({ door }) => door === origin).node, ...rest)
  const transports = setup.protocol === 'udp' ? [{ ...quic, dial }] : [webSocket(WebSocket)]
  return connect({ servers, transports, getToken: () => token, device: crypto.randomUUID() })
}

/** Signs a user in at the first of the servers. On a loaded machine, another can win the client's race. */
export async function signIn(user, token, node, servers) {
  let client = await connectTo(servers, token)
  while (client.node.id !== node) {
    client.close()
    client = await connectTo(servers, token)
  }
  const [tone, volume] = [new OscillatorNode(audio, { frequency: toneOf(user) }), new GainNode(audio, { gain: 0 })]
  tone.connect(volume)
  tone.start()
  people.set(user, { client, volume, ear: new AnalyserNode(audio, { fftSize, smoothingTimeConstant: 0 }) })
}

export function join(user) {
  const person = people.get(user)
  const microphone = new MediaStreamAudioDestinationNode(audio, { channelCount: 1 })
  person.volume.connect(microphone)
  person.track = microphone.stream.getAudioTracks()[0]
  person.video = Object.assign(document.createElement('video'), { muted: true, autoplay: true })
  person.call = joinGroupCall(person.client, setup.room, { microphone: person.track })
  let shown = {}
  person.call.onChange((state) => {
    if (state.remoteAudio && state.remoteAudio !== shown.remoteAudio) listen(person, state.remoteAudio)
    if (state.remoteScreen !== shown.remoteScreen) show(person.video, state.remoteScreen)
    shown = state
  })
}

function listen(person, tracks) {
  person.connection = connections.find((c) => c.getReceivers().some(({ track }) => track === tracks[0]))
  for (const source of person.sources ?? []) source.disconnect()
  person.sources = tracks.map((track) => audio.createMediaStreamSource(new MediaStream([track])))
  for (const source of person.sources) source.connect(person.ear)
}

function show(video, track) {
  video.srcObject = track ? new MediaStream([track]) : null
  if (track) video.play().catch(() => {}) // the next track can interrupt it
}

export const callOf = (user) => people.get(user).call

/** Sets the volume of each tone. Users who are not named fall silent. */
export function speak(volumes) {
  for (const [user, { volume }] of people) volume.gain.value = volumes[user] ?? 0
}

export function share(user) {
  const canvas = Object.assign(document.createElement('canvas'), { width: 320, height: 180 })
  const context = canvas.getContext('2d')
  setInterval(() => {
    context.fillStyle = `rgb(${screenColor})`
    context.fillRect(0, 0, canvas.width, canvas.height)
    context.fillStyle = 'white'
    context.fillText(Date.now(), 10, 20)
  }, 200)
  return callOf(user).shareScreen(canvas.captureStream().getVideoTracks()[0])
}

export function watch(user) {
  watchGroupCall(people.get(user).client, setup.room, (status) => { window.watched = status })
}

/** Keeps the user's microphone and connection open whatever the SDK does, so that only the nodes can cut them off. */
export function refuseToLeave(user) {
  const { track, connection } = people.get(user)
  track.stop = () => {}
  connection.close = () => {}
}

function tonesHeard({ ear }) {
  const levels = new Float32Array(fftSize / 2)
  ear.getFloatFrequencyData(levels)
  return setup.users.filter((user) => {
    const bin = Math.round((toneOf(user) / sampleRate) * fftSize)
    return Math.max(...levels.subarray(bin - 1, bin + 2)) > audible
  })
}

function seesScreen({ video }) {
  if (!video.srcObject || video.readyState < video.HAVE_CURRENT_DATA) return false
  const context = new OffscreenCanvas(8, 8).getContext('2d')
  context.drawImage(video, 0, 0, 8, 8)
  const pixel = context.getImageData(4, 4, 1, 1).data
  return screenColor.every((value, i) => Math.abs(pixel[i] - value) < 40)
}

async function statsOf({ connection }) {
  if (!connection || connection.signalingState === 'closed') return {}
  const stats = await connection.getStats()
  const all = [...stats.values()]
  const selected = all.find((s) => s.type === 'transport')?.selectedCandidatePairId
  const pair = stats.get(selected) ?? all.find((s) => s.selected)
  const voices = all.filter((s) => s.type === 'inbound-rtp' && s.kind === 'audio')
  const packets = voices.reduce((sum, { packetsReceived }) => sum + packetsReceived, 0)
  const frames = all.find((s) => s.type === 'inbound-rtp' && s.kind === 'video')?.framesDecoded
  return { protocol: stats.get(pair?.localCandidateId)?.relayProtocol, packets, frames }
}

/** Returns what each participant of the page sees and hears now, as JSON. */
export async function observe() {
  const views = {}
  for (const [user, person] of people) {
    if (!person.call) continue
    const { phase, reason, error, participants } = person.call.state
    const names = (list) => list.map((participant) => participant.user).sort()
    views[user] = {
      phase,
      reason,
      error: error?.code ?? error?.message,
      node: person.client.node.id,
      microphone: person.track.readyState,
      listed: names(participants),
      speaking: names(participants.filter(({ speaking }) => speaking)),
      muted: names(participants.filter(({ muted }) => muted)),
      hears: tonesHeard(person),
      screen: seesScreen(person),
      ...(await statsOf(person)),
    }
  }
  return JSON.stringify(views)
}
