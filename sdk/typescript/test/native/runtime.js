// A JavaScript context with only the globals of React Native 0.86, and with their gaps. It is V8, not Hermes.
// Among what it lacks: TextDecoder, crypto, localStorage, indexedDB, WebTransport, ReadableStream, structuredClone,
// DOMException, document and addEventListener.
import { fileURLToPath } from 'node:url'
import { createContext, runInContext } from 'node:vm'
import { AbortController, AbortSignal } from 'abort-controller' // the package that React Native uses
import { buildSync } from 'esbuild'
import NodeWebSocket from 'ws'

/** It sends the server's own origin, and does not count unsent bytes. */
class NativeWebSocket extends NodeWebSocket {
  constructor(url, protocol) {
    super(url, protocol, { origin: new URL(url.replace('ws', 'http')).origin })
  }
}
Object.defineProperty(NativeWebSocket.prototype, 'bufferedAmount', { value: undefined })

/** It has no `arrayBuffer`, `text` or `stream`. */
class NativeBlob {
  constructor(parts, { type = '' } = {}) {
    this.data = new Blob(parts, { type })
    this.size = this.data.size
    this.type = type
  }

  slice(start, end, type = '') {
    return new NativeBlob([this.data.slice(start, end)], { type })
  }
}

class NativeFileReader {
  async readAsArrayBuffer(blob) {
    this.result = await blob.data.arrayBuffer()
    this.onload()
  }
}

/** It has no `body`. */
class NativeResponse {
  constructor({ ok, status, headers }, text) {
    Object.assign(this, { ok, status, headers, json: async () => JSON.parse(text) })
  }
}

/** It resolves only when the whole response has arrived. */
async function nativeFetch(url, { method, headers, body }) {
  const response = await fetch(url, { method, headers, body: body?.data ?? body })
  return new NativeResponse(response, await response.text())
}

/** It has no setters, and the SDK may use only this getter. */
class NativeURL {
  constructor(url) {
    this.origin = new URL(url).origin
  }
}

/** Loads the SDK's entry points into a new context, and returns their exports and the context's globals. */
export function loadNative(...entries) {
  const globals = createContext({
    setTimeout, clearTimeout, setInterval, clearInterval, queueMicrotask, console, atob, btoa, TextEncoder, AbortController, AbortSignal,
    WebSocket: NativeWebSocket, Blob: NativeBlob, FileReader: NativeFileReader, Response: NativeResponse, fetch: nativeFetch, URL: NativeURL,
    performance: { now: () => performance.now() }, navigator: { product: 'ReactNative' }, process: { env: {} },
  })
  const contents = entries.map((entry) => `export * from './${entry}.js'`).join('\n')
  const resolveDir = fileURLToPath(new URL('../../dist', import.meta.url))
  const [bundle] = buildSync({ stdin: { contents, resolveDir }, bundle: true, format: 'iife', globalName: 'sdk', write: false }).outputFiles
  runInContext(`globalThis.window = globalThis.self = globalThis\n${bundle.text}`, globals)
  return globals
}
