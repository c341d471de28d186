import jwt from 'jsonwebtoken'

// For development only: it signs a token for any user. Your backend must check the user's session instead.
const { CHAT_APP: app, CHAT_KEY_ID: keyid, CHAT_KEY_SECRET: secret } = process.env
const token = (req, res) => res.end(jwt.sign({ app, sub: decodeURIComponent(req.url.slice(1)) }, secret, { keyid, expiresIn: '1h' }))
export default { envPrefix: 'CHAT_URL', plugins: [{ configureServer: (server) => void server.middlewares.use('/token', token) }] }
