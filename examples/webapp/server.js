// The backend of a small chat app. It signs users in, mints their tokens, and
// manages rooms through Starling's HTTP API. Messages never pass through it.
import { fileURLToPath } from 'node:url'
import express from 'express'
import jwt from 'jsonwebtoken'

const { CHAT_URL, CHAT_APP, CHAT_KEY_ID, CHAT_KEY_SECRET, PORT = '3000' } = process.env
if (!CHAT_URL || !CHAT_APP || !CHAT_KEY_ID || !CHAT_KEY_SECRET) {
  console.error('Set CHAT_URL, CHAT_APP, CHAT_KEY_ID and CHAT_KEY_SECRET: edge-node setup writes them to app.env.')
  process.exit(2)
}

/**
 * Returns a token for a user.
 * @param {string} user
 * @param {object} [claims] further claims
 */
function mint(user, claims = {}) {
  return jwt.sign({ app: CHAT_APP, ...claims }, CHAT_KEY_SECRET, { keyid: CHAT_KEY_ID, subject: user, expiresIn: '1h' })
}

/**
 * Calls the HTTP API as the backend. Its token has `act_as`, so it must never reach a browser.
 * @param {string} method such as 'RoomService/CreateRoom'
 * @param {object} body
 */
async function api(method, body) {
  const response = await fetch(`${CHAT_URL}/starling.api.v1.${method}`, {
    method: 'POST',
    headers: { Authorization: `Bearer ${mint('backend', { act_as: '*' })}`, 'Content-Type': 'application/json' },
    body: JSON.stringify(body),
  })
  const result = await response.json()
  if (!response.ok) throw Object.assign(new Error(result.message), { code: result.code })
  return result
}

/** @param {Error & { code?: string }} error */
function ignoreExisting(error) {
  if (error.code !== 'already_exists') throw error
}

/**
 * Returns the signed-in user. This example trusts the name in the request:
 * replace it with your own session lookup before you deploy it.
 * @param {express.Request} request
 */
const userOf = (request) => String(request.body.user)

const app = express()
app.use(express.json())
app.use(express.static(fileURLToPath(new URL('public', import.meta.url))))
app.get('/starling.js', (_request, response) => {
  response.sendFile(fileURLToPath(import.meta.resolve('@starling-im/client')), { dotfiles: 'allow' })
})

app.post('/token', (request, response) => {
  response.json({ token: mint(userOf(request)) })
})

// Creates a private room on first use, and adds the user to it.
app.post('/join', async (request, response) => {
  const room = `team/${request.body.room}`
  try {
    await api('RoomService/CreateRoom', { room, access: 'ACCESS_GROUP' }).catch(ignoreExisting)
    await api('RoomService/AddMember', { room, user: userOf(request) }).catch(ignoreExisting)
    response.json({ server: CHAT_URL, room })
  } catch (error) {
    response.status(502).json({ error: error.cause?.message ?? error.message })
  }
})

const server = app.listen(Number(PORT), '127.0.0.1', (error) => {
  if (error) throw error
  console.log(`Open http://127.0.0.1:${server.address().port}`)
})
