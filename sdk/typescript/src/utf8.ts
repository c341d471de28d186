// UTF-8 for the SDK and, through build.js, for the bundled protobuf runtime. React Native may have no TextDecoder.

let encoder: TextEncoder | undefined
let decoder: TextDecoder | undefined

/** @internal */
export function encodeUtf8(text: string): Uint8Array<ArrayBuffer> {
  encoder ??= new TextEncoder()
  return encoder.encode(text)
}

/** @internal Decodes valid UTF-8. It keeps a leading U+FEFF, because nodes count it in byte offsets. */
export function decodeUtf8(bytes: Uint8Array): string {
  if (typeof TextDecoder === 'undefined') {
    let escaped = ''
    for (const byte of bytes) escaped += `${byte < 16 ? '%0' : '%'}${byte.toString(16)}`
    return decodeURIComponent(escaped)
  }
  decoder ??= new TextDecoder('utf-8', { ignoreBOM: true })
  return decoder.decode(bytes)
}

function checkUtf8(text: string): boolean {
  try {
    encodeURIComponent(text)
    return true
  } catch {
    return false // half of a surrogate pair
  }
}

/** @internal Replaces the function of this name in `@bufbuild/protobuf/wire`. */
export function getTextEncoding() {
  return { encodeUtf8, decodeUtf8, checkUtf8 }
}
