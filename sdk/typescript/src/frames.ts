import { type MessageInitShape, create, fromBinary, toBinary } from '@bufbuild/protobuf'
import { StarlingError } from './errors.js'
import { type Frame, FrameSchema } from './gen/im_pb.js'

/** What a frame is about: one of its kinds, and its fields. */
export type Body = Frame['body']

/** The names of these kinds. */
export type Case = NonNullable<Body['case']>

/** The body with this name. */
export type BodyOf<Name extends Case> = Extract<Body, { case: Name }>

/** Is a {@link Body} to be sent: what is left out has its default. */
export type Request = NonNullable<MessageInitShape<typeof FrameSchema>['body']>

const version = 1
const header = 6

/** The largest frame of a node, in bytes: that of clients, and room for a page of later releases. */
const largest = 1 << 20

/** Encodes a frame: its version, its flags, its length and a message. */
export function encode(id: bigint, body: Request): Uint8Array<ArrayBuffer> {
  const payload = toBinary(FrameSchema, create(FrameSchema, { id, body }))
  const frame = new Uint8Array(header + payload.length)
  frame[0] = version
  new DataView(frame.buffer).setUint32(2, payload.length)
  frame.set(payload, header)
  return frame
}

/** Makes frames of what comes, however it is cut. */
export class Decoder {
  /** The start of an incomplete frame. */
  rest = new Uint8Array(0)

  /** Returns the frames that are whole now. */
  push(bytes: Uint8Array): Frame[] {
    let rest = bytes
    if (this.rest.length > 0) {
      rest = new Uint8Array(this.rest.length + bytes.length)
      rest.set(this.rest)
      rest.set(bytes, this.rest.length)
    }
    const frames: Frame[] = []
    while (rest.length >= header) {
      const length = new DataView(rest.buffer, rest.byteOffset).getUint32(2)
      if (rest[0] !== version || rest[1] !== 0 || length > largest) {
        throw new StarlingError('protocol_error', `invalid frame header: version ${rest[0]}, flags ${rest[1]}, length ${length}`)
      }
      if (rest.length < header + length) break
      frames.push(fromBinary(FrameSchema, rest.subarray(header, header + length)))
      rest = rest.subarray(header + length)
    }
    this.rest = rest.slice()
    return frames
  }
}
