import assert from 'node:assert/strict'
import { test } from 'node:test'
import { channelName, matchesName, shortId } from '../dist/core/names.js'
import { isPlainWord } from '../dist/hooks/profiles.js'

test('names match despite punctuation and order', () => {
  const queries = {
    "Una O'Keefe": ['O’Keefe', 'okeefe', 'keefe', 'O´Keefe, Una'],
    'Jean-Luc D’Or': ["d'or", 'jean luc', 'Luc, J.'],
    '林 太郎': ['林太郎', '太郎林', '太郎 林'],
  }
  for (const [name, typed] of Object.entries(queries)) {
    for (const query of Object.values(queries).flat()) assert.equal(matchesName(name, query), typed.includes(query), `${query} for ${name}`)
  }
})

test('a generated ID is not shown, and a chosen one is', () => {
  for (const id of [
    'auth0|5f7c8ec7c33c6c004bbafe82',
    '108234567890123456789',
    '00u1a2b3c4D5e6F7g8h9',
    'Kx3fQ-zLm9Pw_aB7cDeF-gH2iJkL',
    'U024BE7LH',
    'slack:B1',
    'webhook:abc',
    'dm/3/ann/bob',
    '1k3j9xz-q8w2e4-1mn5b6v-zx7c8v',
  ]) {
    assert.match(shortId(id), /^#\w{4}$/, id)
  }
  for (const id of [
    'ann',
    'ann.lee1990@example.com',
    'incident-20260131',
    'order-12345678',
    'plant/line',
    'internationalization',
    'release-notes-draft-final',
    'k8s-i18n',
  ]) {
    assert.equal(shortId(id), id)
  }
})

test('a hash after an @ stays text unless it is a user', () => {
  const plain = (user, known) => isPlainWord({ user, profile: { known } })
  const hash = '5f7c8ec7c33c6c004bbafe82'
  assert.deepEqual(
    [plain(hash, false), plain(hash, true), plain(`auth0|${hash}`, false), plain(crypto.randomUUID(), false)],
    [true, false, false, false],
  )
})

test('a title becomes a name that can follow a #', () => {
  assert.deepEqual(['# Launch  Party!', 'Zoë’s café', '产品 讨论', 'dm/3', '?'].map(channelName), [
    'launch-party',
    'zoës-café',
    '产品-讨论',
    'dm-3',
    '',
  ])
})
