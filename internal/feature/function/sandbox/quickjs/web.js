// The parts of web APIs that functions have. The prelude evaluates this file on first use.
;(function (ask) {
  'use strict'

  const bytesOf = (data) => (ArrayBuffer.isView(data) ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength) : new Uint8Array(data))
  const pairsOf = (init) => (init[Symbol.iterator] ? [...init] : Object.entries(init))

  class TextEncoder {
    encoding = 'utf-8'
    encode(text = '') {
      const binary = unescape(encodeURIComponent(`${text}`.toWellFormed()))
      const bytes = new Uint8Array(binary.length)
      for (let i = 0; i < bytes.length; i++) bytes[i] = binary.charCodeAt(i)
      return bytes
    }
  }

  // A run of valid sequences, or else the longest prefix of one, which becomes U+FFFD.
  const utf8 =
    /((?:[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf]|(?:\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])[\x80-\xbf])[\x80-\xbf]){1,256})|\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf]|(?:\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])[\x80-\xbf]?|[\x80-\xff]/g

  // decodeUTF8 takes a string with one character per byte.
  function decodeUTF8(binary, fatal) {
    try {
      return decodeURIComponent(escape(binary))
    } catch (error) {
      if (!(error instanceof URIError)) throw error
      if (fatal) throw new TypeError('the data is not valid UTF-8')
      return binary.replace(utf8, (_, valid) => (valid ? decodeURIComponent(escape(valid)) : '\ufffd'))
    }
  }

  class TextDecoder {
    encoding = 'utf-8'
    constructor(label = 'utf-8', { fatal = false, ignoreBOM = false } = {}) {
      if (!/^utf-?8$/i.test(label)) throw new RangeError(`TextDecoder supports only utf-8, not ${label}`)
      Object.assign(this, { fatal, ignoreBOM })
    }
    decode(data = [], { stream = false } = {}) {
      if (stream) throw new TypeError('TextDecoder does not support the option stream')
      const bytes = bytesOf(data)
      let binary = ''
      for (let i = 0; i < bytes.length; i += 4096) binary += String.fromCharCode.apply(null, bytes.subarray(i, i + 4096))
      const text = decodeUTF8(binary, this.fatal)
      return text[0] === '\ufeff' && !this.ignoreBOM ? text.slice(1) : text
    }
  }

  // Pairs is what URLSearchParams and Headers have in common.
  class Pairs {
    #pairs = []
    #key
    constructor(pairs, key) {
      this.#key = key
      for (const [name, value] of pairs) this.append(name, value)
    }
    append(name, value) {
      this.#pairs.push([this.#key(name), `${value}`])
    }
    delete(name) {
      this.#pairs = this.#pairs.filter(([key]) => key !== this.#key(name))
    }
    set(name, value) {
      const at = this.#pairs.findIndex(([key]) => key === this.#key(name))
      this.delete(name)
      this.#pairs.splice(at < 0 ? this.#pairs.length : at, 0, [this.#key(name), `${value}`])
    }
    getAll(name) {
      return this.#pairs.filter(([key]) => key === this.#key(name)).map(([, value]) => value)
    }
    has(name) {
      return this.getAll(name).length > 0
    }
    sort() {
      this.#pairs.sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0))
    }
    get size() {
      return this.#pairs.length
    }
    entries() {
      return this.#pairs.map((pair) => [...pair]).values()
    }
    keys() {
      return this.entries().map(([key]) => key)
    }
    values() {
      return this.entries().map(([, value]) => value)
    }
    forEach(visit) {
      for (const [key, value] of this) visit(value, key, this)
    }
    [Symbol.iterator]() {
      return this.entries()
    }
  }

  const formEncode = (text) => encodeURIComponent(text.toWellFormed()).replace(/%20|[!'()~]/g, (c) => (c === '%20' ? '+' : escape(c)))
  const formDecode = (text) =>
    text.replaceAll('+', ' ').replace(/(?:%[0-9a-f]{2})+/gi, (bytes) => decodeUTF8(unescape(bytes)))

  class URLSearchParams extends Pairs {
    constructor(init = '') {
      const split = (field) => /^([^=]*)=?(.*)$/s.exec(field).slice(1).map(formDecode)
      super(typeof init === 'object' ? pairsOf(init) : `${init}`.replace(/^\?/, '').split('&').filter(Boolean).map(split), String)
    }
    get(name) {
      return this.getAll(name)[0] ?? null
    }
    toString() {
      return [...this].map((pair) => pair.map(formEncode).join('=')).join('&')
    }
  }

  class Headers extends Pairs {
    constructor(init) {
      super(pairsOf(init ?? {}), (name) => `${name}`.toLowerCase())
    }
    get(name) {
      return this.has(name) ? this.getAll(name).join(', ') : null
    }
  }

  function fetch(use, url, init) {
    const headers = new Headers(init?.headers)
    let body = init?.body ?? undefined
    if (body instanceof URLSearchParams) {
      if (!headers.has('content-type')) headers.set('content-type', 'application/x-www-form-urlencoded;charset=UTF-8')
      body = `${body}`
    }
    if (body !== undefined && typeof body !== 'string') throw new TypeError('the body of a request must be a string: use JSON.stringify')
    const response = use('fetch', {
      url: `${url}`,
      method: (init?.method ?? 'GET').toUpperCase(),
      headers: Object.fromEntries(headers.keys().map((name) => [name, headers.get(name)])),
      body,
    })
    return {
      ok: response.status >= 200 && response.status < 300,
      status: response.status,
      headers: new Headers(response.headers),
      text: async () => response.body ?? '',
      json: async () => JSON.parse(response.body ?? ''),
    }
  }

  const crypto = {
    getRandomValues(array) {
      if (!ArrayBuffer.isView(array)) throw new TypeError('crypto.getRandomValues needs a typed array')
      bytesOf(array).setFromBase64(ask('$random', array.byteLength))
      return array
    },
    randomUUID() {
      const bytes = crypto.getRandomValues(new Uint8Array(16))
      bytes[6] = (bytes[6] & 0x0f) | 0x40
      bytes[8] = (bytes[8] & 0x3f) | 0x80
      return bytes.toHex().replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
    },
  }

  // show formats a value for the log.
  function show(value) {
    if (value instanceof Error) {
      const position = ask('$locate', `${value.stack}`.slice(0, 8000))
      return position ? `${value} (${position})` : `${value}`
    }
    if (typeof value !== 'object' || value === null) return String(value)
    const plain = (_, v) => {
      if (v instanceof Map || v instanceof Set || v instanceof Pairs) return [...v]
      return typeof v === 'bigint' || v instanceof Error || v instanceof RegExp ? `${v}` : v
    }
    try {
      return JSON.stringify(value, plain) ?? 'undefined'
    } catch {
      return '[an object that is not JSON]'
    }
  }

  return { TextEncoder, TextDecoder, URLSearchParams, Headers, crypto, fetch, show }
})
