// TestMCPClient starts the cluster, in which alice has the group room "team".
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { test } from "node:test";

import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StdioClientTransport } from "@modelcontextprotocol/sdk/client/stdio.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";

const { EDGE_NODE, NODE_URL, PAGE_URL } = process.env;

const token = (...args) => execFileSync(EDGE_NODE, ["token", ...args], { encoding: "utf8" }).trim();
const http = (base, bearer) =>
  new StreamableHTTPClientTransport(new URL("/mcp", base), { requestInit: { headers: { Authorization: `Bearer ${bearer}` } } });
const stdio = (...args) => new StdioClientTransport({ command: EDGE_NODE, args: ["mcp", ...args], env: process.env });

async function connect(t, transport) {
  const client = new Client({ name: "test", version: "1" });
  const errors = []; // such as a line on standard output that is not a protocol message
  client.onerror = (error) => errors.push(error);
  await client.connect(transport);
  t.after(async () => {
    assert.deepEqual(errors, []);
    await client.close();
  });
  await client.listTools(); // from now on, the client checks results against the output schemas
  return (name, args = {}) => client.callTool({ name, arguments: args });
}

for (const [name, transport, user] of [
  ["a node's port", () => http(NODE_URL, token("alice")), "alice"],
  ["the page port of dev", () => http(PAGE_URL, token("alice")), "alice"],
  ["stdio with --as", () => stdio("--as", "alice"), "alice"],
  ["stdio with --token", () => stdio("--token", token("alice")), "alice"],
  ["stdio with a backend's token", () => stdio("--token", token("server", "--act-as-any")), "server"],
]) {
  test(`reads and sends over ${name}`, async (t) => {
    const call = await connect(t, transport());
    const sent = await call("send_message", { room: "team", content: name });
    const { messages } = (await call("read_history", { room: "team" })).structuredContent;
    assert.ok(messages.some((m) => m.content === "secret plan"));
    assert.deepEqual([messages.at(-1).seq, messages.at(-1).user, messages.at(-1).content], [sent.structuredContent.seq, user, name]);
    assert.ok((await call("list_rooms")).structuredContent.rooms.some((r) => r.room === "team"));
    assert.equal((await call("get_room", { room: "team" })).structuredContent.access, "group");
    assert.ok(Array.isArray((await call("list_conversations")).structuredContent.conversations));
  });
}

for (const [name, args] of [
  ["another user", ["bob"]],
  ["a token for another room", ["alice", "--room", "lobby=read"]],
  ["another app", ["alice", "--app", "other"]],
]) {
  test(`${name} gets nothing`, async (t) => {
    for (const transport of [http(NODE_URL, token(...args)), stdio("--token", token(...args))]) {
      const call = await connect(t, transport);
      assert.equal((await call("read_history", { room: "team" })).isError, true);
      assert.doesNotMatch(JSON.stringify([await call("list_rooms"), await call("list_conversations", { user: "alice" })]), /team|secret/);
    }
  });
}

test("an invalid token is refused", async (t) => {
  await assert.rejects(connect(t, http(NODE_URL, "nonsense")), { code: 401 });
});

test("the command exits at the end of its input", () => {
  const { status, stdout } = spawnSync(EDGE_NODE, ["mcp", "--as", "alice"], { input: "", encoding: "utf8", timeout: 60_000 });
  assert.deepEqual([status, stdout], [0, ""]);
});
