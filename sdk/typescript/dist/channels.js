// src/channels.ts
function listChannels(client, { query = "", exact, cursor = "", limit = 50, signal } = {}) {
  return client.query("channels", [query, cursor, String(limit), ...exact ? ["exact"] : []], signal);
}
function checkMentions(client, room, users, signal) {
  return client.query("rooms.reach", [room, JSON.stringify(users)], signal);
}
export {
  checkMentions,
  listChannels
};
