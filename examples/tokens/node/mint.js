// Prints a Starling token for the user that the first argument names.
import jwt from 'jsonwebtoken'

const { CHAT_APP, CHAT_KEY_ID, CHAT_KEY_SECRET } = process.env

// Use the secret as it is: do not decode it.
const token = jwt.sign({ app: CHAT_APP }, CHAT_KEY_SECRET, {
  algorithm: 'HS256',
  keyid: CHAT_KEY_ID,
  subject: process.argv[2],
  expiresIn: '1h',
})
console.log(token)
