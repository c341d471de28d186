import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorText } from '../dist/core/errors.js'

test('an error is shown without its UUIDs', () => {
  const id = '5d1c7e0a-93b4-4f62-8a17-c20e6b9d4f31'
  const me = 'a83f52c9-1e6d-47b0-b5c4-7d90f3e1a268'
  for (const [message, want = message] of [
    [`room "${id}" does not exist`, 'this room does not exist'],
    [`too many sends to the room "dm/36/${id}/${id}"; retry`, 'too many sends to this room; retry'],
    [`user ${id} is banned`, 'this user is banned'],
    [`"${id}" is not a member`, 'this user is not a member'],
    [`${me} is muted in ${id}`, 'your account is muted in this room'],
    [`${id} is in slow mode`, 'this room is in slow mode'],
    ['room "the-long-name-of-a-room-that-people-chose" was deleted'],
  ]) {
    assert.equal(errorText(new Error(message), me), want)
  }
})
