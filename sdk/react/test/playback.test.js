import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as settled } from 'node:timers/promises'
import { Playback } from '../dist/voice/playback.js'

let audio

globalThis.Audio = class {
  paused = true
  constructor() {
    audio = this
  }
  removeAttribute(name) {
    delete this[name]
  }
  load() {
    Object.assign(this, { paused: true, readyState: 0, currentTime: 0 })
  }
  async play() {
    this.paused = false
  }
  pause() {
    this.paused = true
  }
  /** The data arrives. Like a live stream, it has no duration. */
  arrive() {
    Object.assign(this, { readyState: 4, duration: Infinity })
    for (const name of ['ondurationchange', 'onloadedmetadata', 'onplaying']) this[name]()
  }
}

/** Returns a playback of 20 seconds, whose URLs are numbered and last a minute. */
function newPlayback() {
  const urls = []
  const playback = new Playback(async () => ({ url: `url${urls.push(0)}`, until_ms: Date.now() + 60_000 }), 20_000)
  return { playback, urls }
}

async function play(playback) {
  playback.play()
  await settled()
  audio.arrive()
}

test('it requests nothing until it is played, and starts where the user has moved to', async () => {
  const { playback, urls } = newPlayback()
  playback.seek(7)
  playback.renew()
  assert.equal(urls.length, 0)
  await play(playback)
  assert.deepEqual([audio.currentTime, playback.state], [7, { phase: 'playing', position: 7, duration: 20 }])
  audio.onended()
  assert.deepEqual(playback.state, { phase: 'paused', position: 0, duration: 20 })
  playback.close()
  assert.equal(audio.src, undefined)
})

test('it pauses when another starts, also while it waits for its URL', async () => {
  const [first, second, third] = [newPlayback().playback, newPlayback().playback, newPlayback().playback]
  await play(first)
  const elements = [audio]
  second.play()
  elements.push(audio)
  await play(third)
  assert.deepEqual([first.state.phase, second.state.phase, third.state.phase], ['paused', 'paused', 'playing'])
  assert.deepEqual([elements[0].paused, elements[1].paused, elements[1].src], [true, true, undefined])
})

test('it continues with a new URL if the old one has expired or fails, and gives up if that fails too', async (t) => {
  t.mock.timers.enable({ apis: ['Date'] })
  const { playback } = newPlayback()
  await play(playback)
  playback.seek(5)
  playback.pause()
  await play(playback)
  assert.equal(audio.src, 'url1')
  playback.pause()
  t.mock.timers.tick(60_000)
  await play(playback)
  assert.deepEqual([audio.src, audio.currentTime], ['url2', 5])
  audio.onerror()
  await settled()
  audio.arrive()
  assert.deepEqual([audio.src, audio.currentTime, playback.state.phase], ['url3', 5, 'playing'])
  audio.onerror()
  assert.equal(playback.state.phase, 'failed')
})

test('a download from a node that is gone moves to the next one', async () => {
  const { playback } = newPlayback()
  await play(playback)
  audio.onwaiting()
  playback.renew()
  await settled()
  assert.deepEqual([audio.src, audio.paused], ['url2', false])
})

test('it fails if the file is gone', async () => {
  const playback = new Playback(() => Promise.reject(new Error('not found')), 1000)
  playback.play()
  await settled()
  assert.equal(playback.state.phase, 'failed')
})
