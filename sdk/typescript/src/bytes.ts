/** @internal Reads a blob. React Native's has no `arrayBuffer`. */
export async function bytesOf(blob: Blob): Promise<Uint8Array> {
  const buffer = await (blob.arrayBuffer?.() ?? new Promise<ArrayBuffer>((resolve, reject) => {
    const reader = new FileReader()
    reader.onload = () => resolve(reader.result as ArrayBuffer)
    reader.onerror = () => reject(reader.error)
    reader.readAsArrayBuffer(blob)
  }))
  return new Uint8Array(buffer)
}

/** @internal */
export function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''))
}

/** @internal */
export function fromBase64(text: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(atob(text), (c) => c.charCodeAt(0))
}
