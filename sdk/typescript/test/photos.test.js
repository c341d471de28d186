import assert from 'node:assert/strict'
import { readFileSync, readdirSync } from 'node:fs'
import { test } from 'node:test'
import { stripLocation } from '../dist/photos.js'

const folder = new URL('../../../internal/picture/testdata/location/', import.meta.url)
const read = (name) => readFileSync(new URL(name, folder))

test('photos lose their position exactly as in Go, and keep their name and type', async () => {
  const names = readdirSync(folder).filter((name) => !name.endsWith('.want'))
  assert.ok(names.length > 0)
  for (const name of names) {
    const got = await stripLocation(new File([read(name)], name, { type: 'image/x-any' }))
    assert.ok(Buffer.from(await got.arrayBuffer()).equals(read(`${name}.want`)), name)
    assert.deepEqual([got.name, got.type], [name, 'image/x-any'])
  }
})

test('videos lose their position exactly as in Go, and one without a position is not copied', async () => {
  const names = readdirSync(new URL('../video/', folder)).filter((name) => !name.endsWith('.want'))
  assert.ok(names.length > 0)
  for (const name of names) {
    const want = read(`../video/${name}.want`)
    const got = await stripLocation(new File([read(`../video/${name}`)], name, { type: 'video/x-any' }))
    assert.ok(Buffer.from(await got.arrayBuffer()).equals(want), name)
    assert.deepEqual([got.name, got.type], [name, 'video/x-any'])
    assert.equal(await stripLocation(got), got)
  }
  await assert.rejects(stripLocation(new Blob(['\0\0\0\x08wide'.repeat(4097)])), { code: 'too_large' })
})

test('a truncated photo keeps its size', async () => {
  for (const photo of [read('motion.jpg'), read('photo.png')]) {
    for (let size = 0; size < 600; size++) assert.equal((await stripLocation(new Blob([photo.subarray(0, size)]))).size, size)
  }
})

test('other files are not touched, and a huge photo is refused', async () => {
  const track = new Blob(['<point latitude="12.5"/>'])
  assert.equal(await stripLocation(track), track)
  await assert.rejects(stripLocation({ size: 2 ** 29, slice: () => new Blob([read('motion.jpg')]) }), { code: 'too_large' })
})
