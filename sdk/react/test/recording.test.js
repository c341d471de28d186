import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { setImmediate as settled } from 'node:timers/promises'
import { clearDrafts, draftOf } from '../dist/compose/drafts.js'
import { toMessage } from '../dist/core/message.js'
import { withVoiceLabel } from '../dist/core/text.js'
import { maxRecordingMinutes, Recording } from '../dist/voice/recording.js'

const page = new EventTarget()
let tracks, recorder, mediaDevices

class FakeRecorder {
  type = 'audio/webm;codecs=opus'
  start() {
    recorder = Object.assign(this, { state: 'recording' })
  }
  stop() {
    this.state = 'inactive'
    queueMicrotask(() => {
      this.ondataavailable({ data: new Blob(['sound'], { type: this.type }) })
      this.onstop()
    })
  }
}

Object.assign(globalThis, { addEventListener: page.addEventListener.bind(page), removeEventListener: page.removeEventListener.bind(page) })
Object.defineProperty(globalThis, 'navigator', { get: () => ({ mediaDevices }) })

async function getUserMedia() {
  const track = { stop: () => tracks.delete(track) }
  tracks.add(track)
  return { getTracks: () => [track] }
}

beforeEach((t) => {
  clearDrafts()
  tracks = new Set()
  mediaDevices = { getUserMedia }
  globalThis.MediaRecorder = FakeRecorder
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] })
  t.mock.method(performance, 'now', () => Date.now())
})

const warnsOfLeaving = () => !page.dispatchEvent(new Event('beforeunload', { cancelable: true }))

let rooms = 0

async function record(t, milliseconds, onLeft = () => {}) {
  const room = `room${rooms++}`
  const draft = draftOf('ann', room, 0)
  const leave = draft.mount()
  const recording = new Recording(draft, onLeft)
  await settled()
  t.mock.timers.tick(milliseconds)
  await settled()
  return { room, draft, recording, leave }
}

test('a recording has its duration, and a name for the format of the browser', async (t) => {
  for (const [type, name] of [
    ['audio/webm;codecs=opus', 'Voice message.webm'],
    ['audio/ogg; codecs=opus', 'Voice message.ogg'],
    ['audio/mp4', 'Voice message.m4a'],
  ]) {
    const { recording } = await record(t, 2500)
    recorder.type = type
    assert.equal(tracks.size, 1)
    await recording.finish()
    const { file, durationMs, problem } = recording.state
    assert.deepEqual([file.name, file.type, durationMs, problem, tracks.size], [name, type.split(';')[0], 2500, undefined, 0])
    assert.equal(withVoiceLabel(`📎 ${file.name}`, '语音消息'), '语音消息')
  }
  assert.equal(withVoiceLabel('see Voice message.ogg', '语音消息'), 'see Voice message.ogg')
})

test('recording stops at the limit and keeps the audio', async (t) => {
  const { recording } = await record(t, maxRecordingMinutes * 60_000 + 900)
  const { file, durationMs, limitReached } = recording.state
  assert.deepEqual([await file.text(), durationMs, limitReached, tracks.size], ['sound', maxRecordingMinutes * 60_000, true, 0])
})

test('a change of room stops recording, and the draft keeps the audio until the user signs out', async (t) => {
  const onLeft = t.mock.fn()
  const { room, leave } = await record(t, 1000, onLeft)
  leave()
  await settled()
  for (let i = 0; i < 200; i++) draftOf('ann', `other${i}`, 0)
  const draft = draftOf('ann', room, 0)
  draft.handOver(() => {}) // sends a text
  assert.deepEqual([await draft.state.recording.state.file.text(), tracks.size, onLeft.mock.callCount()], ['sound', 0, 1])
  assert.equal(warnsOfLeaving(), true)
  clearDrafts()
  assert.deepEqual([draft.state.recording, warnsOfLeaving()], [undefined, false])
})

test('discarding releases the microphone, also if the user allows it only later', async (t) => {
  const running = await record(t, 1000)
  running.recording.discard()
  await settled()
  assert.deepEqual([tracks.size, running.draft.state.recording, running.recording.state.file], [0, undefined, undefined])
  for (const end of [({ recording }) => recording.discard(), ({ leave }) => leave()]) {
    let allow
    mediaDevices.getUserMedia = () => new Promise((resolve) => (allow = resolve))
    const waiting = await record(t, 0)
    end(waiting)
    allow(getUserMedia())
    await settled()
    assert.deepEqual([tracks.size, waiting.draft.state.recording], [0, undefined])
  }
})

test('an unplugged microphone, and a second recording, end the first without loss', async (t) => {
  const unplugged = await record(t, 1000)
  recorder.stop()
  await settled()
  const { file, durationMs, problem } = unplugged.recording.state
  assert.deepEqual([file.size, durationMs, problem, tracks.size], [5, 1000, 'interrupted', 0])
  const first = await record(t, 1000)
  await record(t, 1000)
  assert.deepEqual([first.recording.state.file.size, tracks.size], [5, 1])
})

test('each failure has its own problem, and leaves the microphone off', async (t) => {
  const check = ({ recording }, problem) => assert.deepEqual([recording.state.problem, tracks.size, warnsOfLeaving()], [problem, 0, false])
  const short = await record(t, 100)
  await short.recording.finish()
  check(short, 'empty')
  globalThis.MediaRecorder = class {} // it throws once the microphone is on
  check(await record(t, 0), 'unsupported')
  for (const [name, problem] of Object.entries({ NotAllowedError: 'microphoneDenied', NotFoundError: 'noMicrophone' })) {
    mediaDevices.getUserMedia = () => Promise.reject(new DOMException('', name))
    check(await record(t, 0), problem)
  }
  mediaDevices = undefined // plain HTTP
  check(await record(t, 0), 'unsupported')
})

test('the 21st unsent recording is refused', async (t) => {
  const all = []
  for (let i = 0; i < 21; i++) all.push((await record(t, 1000)).recording)
  assert.deepEqual([all.filter(({ state }) => state.file).length, all[20].state.problem, tracks.size], [20, 'tooMany', 0])
})

test('only audio with a valid duration is a voice message', () => {
  const durationOf = (mime, duration_ms) =>
    toMessage({ type: 'file', content: JSON.stringify({ file_id: 'a', name: 'a', mime, duration_ms }) }).attachments[0].durationMs
  assert.equal(durationOf('audio/ogg', 1500), 1500)
  assert.equal(durationOf('text/html', 1500), undefined)
  for (const bad of [undefined, 0, -1, '5', 1e300, {}]) assert.equal(durationOf('audio/ogg', bad), undefined)
})
