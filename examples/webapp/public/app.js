import { connect } from './starling.js'

const { join, send } = document.forms

/** @param {Error} error */
function showError(error) {
  document.getElementById('error').textContent = error.message
}

/**
 * Calls this app's backend.
 * @param {string} path
 * @param {object} body
 */
async function post(path, body) {
  const response = await fetch(path, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) })
  const result = await response.json()
  if (!response.ok) throw new Error(result.error)
  return result
}

/**
 * @param {string} user
 * @param {string} name the room's name
 */
async function enter(user, name) {
  const joined = await post('/join', { user, room: name })
  // The SDK calls getToken again before each token expires.
  const client = await connect({ servers: joined.server, nearest: true, getToken: async () => (await post('/token', { user })).token })
  const room = client.room(joined.room)

  room.on('event', (event) => {
    if (event.kind !== 'message') return
    const item = document.createElement('li')
    item.textContent = `${event.user}: ${event.content}`
    document.getElementById('messages').append(item)
  })
  await room.subscribe({ after: 0 }) // starts with the room's history

  send.onsubmit = (event) => {
    event.preventDefault()
    room.send(send.elements.text.value).committed.catch(showError)
    send.reset()
  }
  join.hidden = true
  send.hidden = false
}

join.onsubmit = (event) => {
  event.preventDefault()
  enter(join.elements.user.value, join.elements.room.value).catch(showError)
}
