// node_modules/@bufbuild/protobuf/dist/esm/is-message.js
function isMessage(arg, schema) {
  const isMessage2 = arg !== null && typeof arg == "object" && "$typeName" in arg && typeof arg.$typeName == "string";
  if (!isMessage2) {
    return false;
  }
  if (schema === void 0) {
    return true;
  }
  return schema.typeName === arg.$typeName;
}

// node_modules/@bufbuild/protobuf/dist/esm/descriptors.js
var ScalarType;
(function(ScalarType2) {
  ScalarType2[ScalarType2["DOUBLE"] = 1] = "DOUBLE";
  ScalarType2[ScalarType2["FLOAT"] = 2] = "FLOAT";
  ScalarType2[ScalarType2["INT64"] = 3] = "INT64";
  ScalarType2[ScalarType2["UINT64"] = 4] = "UINT64";
  ScalarType2[ScalarType2["INT32"] = 5] = "INT32";
  ScalarType2[ScalarType2["FIXED64"] = 6] = "FIXED64";
  ScalarType2[ScalarType2["FIXED32"] = 7] = "FIXED32";
  ScalarType2[ScalarType2["BOOL"] = 8] = "BOOL";
  ScalarType2[ScalarType2["STRING"] = 9] = "STRING";
  ScalarType2[ScalarType2["BYTES"] = 12] = "BYTES";
  ScalarType2[ScalarType2["UINT32"] = 13] = "UINT32";
  ScalarType2[ScalarType2["SFIXED32"] = 15] = "SFIXED32";
  ScalarType2[ScalarType2["SFIXED64"] = 16] = "SFIXED64";
  ScalarType2[ScalarType2["SINT32"] = 17] = "SINT32";
  ScalarType2[ScalarType2["SINT64"] = 18] = "SINT64";
})(ScalarType || (ScalarType = {}));

// node_modules/@bufbuild/protobuf/dist/esm/wire/varint.js
function varint64read() {
  const buf = this.buf;
  let pos = this.pos;
  let lo = 0;
  let hi = 0;
  for (let shift = 0; shift < 28; shift += 7) {
    const b = buf[pos++];
    lo |= (b & 127) << shift;
    if ((b & 128) == 0) {
      this.pos = pos;
      this.assertBounds();
      this.varint64Lo = lo;
      this.varint64Hi = hi;
      return;
    }
  }
  const middleByte = buf[pos++];
  lo |= (middleByte & 15) << 28;
  hi = (middleByte & 112) >> 4;
  if ((middleByte & 128) == 0) {
    this.pos = pos;
    this.assertBounds();
    this.varint64Lo = lo;
    this.varint64Hi = hi;
    return;
  }
  for (let shift = 3; shift <= 31; shift += 7) {
    const b = buf[pos++];
    hi |= (b & 127) << shift;
    if ((b & 128) == 0) {
      this.pos = pos;
      this.assertBounds();
      this.varint64Lo = lo;
      this.varint64Hi = hi;
      return;
    }
  }
  throw new Error("invalid varint");
}
var TWO_PWR_32_DBL = 4294967296;
function int64FromString(dec) {
  const minus = dec[0] === "-";
  if (minus) {
    dec = dec.slice(1);
  }
  const base = 1e6;
  let lowBits = 0;
  let highBits = 0;
  function add1e6digit(begin, end) {
    const digit1e6 = Number(dec.slice(begin, end));
    highBits *= base;
    lowBits = lowBits * base + digit1e6;
    if (lowBits >= TWO_PWR_32_DBL) {
      highBits = highBits + (lowBits / TWO_PWR_32_DBL | 0);
      lowBits = lowBits % TWO_PWR_32_DBL;
    }
  }
  add1e6digit(-24, -18);
  add1e6digit(-18, -12);
  add1e6digit(-12, -6);
  add1e6digit(-6);
  return minus ? negate(lowBits, highBits) : newBits(lowBits, highBits);
}
function int64ToString(lo, hi) {
  let bits = newBits(lo, hi);
  const negative = bits.hi & 2147483648;
  if (negative) {
    bits = negate(bits.lo, bits.hi);
  }
  const result = uInt64ToString(bits.lo, bits.hi);
  return negative ? "-" + result : result;
}
function uInt64ToString(lo, hi) {
  ({ lo, hi } = toUnsigned(lo, hi));
  if (hi <= 2097151) {
    return String(TWO_PWR_32_DBL * hi + lo);
  }
  const low = lo & 16777215;
  const mid = (lo >>> 24 | hi << 8) & 16777215;
  const high = hi >> 16 & 65535;
  let digitA = low + mid * 6777216 + high * 6710656;
  let digitB = mid + high * 8147497;
  let digitC = high * 2;
  const base = 1e7;
  if (digitA >= base) {
    digitB += Math.floor(digitA / base);
    digitA %= base;
  }
  if (digitB >= base) {
    digitC += Math.floor(digitB / base);
    digitB %= base;
  }
  return digitC.toString() + decimalFrom1e7WithLeadingZeros(digitB) + decimalFrom1e7WithLeadingZeros(digitA);
}
function toUnsigned(lo, hi) {
  return { lo: lo >>> 0, hi: hi >>> 0 };
}
function newBits(lo, hi) {
  return { lo: lo | 0, hi: hi | 0 };
}
function negate(lowBits, highBits) {
  highBits = ~highBits;
  if (lowBits) {
    lowBits = ~lowBits + 1;
  } else {
    highBits += 1;
  }
  return newBits(lowBits, highBits);
}
var decimalFrom1e7WithLeadingZeros = (digit1e7) => {
  const partial = String(digit1e7);
  return "0000000".slice(partial.length) + partial;
};
function varint32write(value, bytes) {
  if (value >>> 0 < 128) {
    bytes.push(value);
    return;
  }
  if (value >= 0) {
    while (value > 127) {
      bytes.push(value & 127 | 128);
      value = value >>> 7;
    }
    bytes.push(value);
  } else {
    for (let i = 0; i < 9; i++) {
      bytes.push(value & 127 | 128);
      value = value >> 7;
    }
    bytes.push(1);
  }
}
function varint32read() {
  let b = this.buf[this.pos++];
  if ((b & 128) === 0) {
    this.assertBounds();
    return b;
  }
  let result = b & 127;
  b = this.buf[this.pos++];
  result |= (b & 127) << 7;
  if ((b & 128) === 0) {
    this.assertBounds();
    return result;
  }
  b = this.buf[this.pos++];
  result |= (b & 127) << 14;
  if ((b & 128) === 0) {
    this.assertBounds();
    return result;
  }
  b = this.buf[this.pos++];
  result |= (b & 127) << 21;
  if ((b & 128) === 0) {
    this.assertBounds();
    return result;
  }
  b = this.buf[this.pos++];
  result |= (b & 15) << 28;
  for (let readBytes = 5; (b & 128) !== 0 && readBytes < 10; readBytes++)
    b = this.buf[this.pos++];
  if ((b & 128) !== 0)
    throw new Error("invalid varint");
  this.assertBounds();
  return result >>> 0;
}

// node_modules/@bufbuild/protobuf/dist/esm/proto-int64.js
var protoInt64 = /* @__PURE__ */ makeInt64Support();
function makeInt64Support() {
  const dv = new DataView(new ArrayBuffer(8));
  const ok = typeof BigInt === "function" && typeof dv.getBigInt64 === "function" && typeof dv.getBigUint64 === "function" && typeof dv.setBigInt64 === "function" && typeof dv.setBigUint64 === "function" && (!!globalThis.Deno || !!globalThis.Bun || typeof process != "object" || typeof process.env != "object" || process.env.BUF_BIGINT_DISABLE !== "1");
  if (ok) {
    const MIN = BigInt("-9223372036854775808");
    const MAX = BigInt("9223372036854775807");
    const UMIN = BigInt("0");
    const UMAX = BigInt("18446744073709551615");
    return {
      zero: BigInt(0),
      supported: true,
      parse(value) {
        const bi = typeof value == "bigint" ? value : BigInt(value);
        if (bi > MAX || bi < MIN) {
          throw new Error(`invalid int64: ${value}`);
        }
        return bi;
      },
      uParse(value) {
        const bi = typeof value == "bigint" ? value : BigInt(value);
        if (bi > UMAX || bi < UMIN) {
          throw new Error(`invalid uint64: ${value}`);
        }
        return bi;
      },
      enc(value) {
        dv.setBigInt64(0, this.parse(value), true);
        return {
          lo: dv.getInt32(0, true),
          hi: dv.getInt32(4, true)
        };
      },
      uEnc(value) {
        dv.setBigInt64(0, this.uParse(value), true);
        return {
          lo: dv.getInt32(0, true),
          hi: dv.getInt32(4, true)
        };
      },
      dec(lo, hi) {
        dv.setInt32(0, lo, true);
        dv.setInt32(4, hi, true);
        return dv.getBigInt64(0, true);
      },
      uDec(lo, hi) {
        dv.setInt32(0, lo, true);
        dv.setInt32(4, hi, true);
        return dv.getBigUint64(0, true);
      }
    };
  }
  return {
    zero: "0",
    supported: false,
    parse(value) {
      if (typeof value != "string") {
        value = value.toString();
      }
      assertInt64String(value);
      return value;
    },
    uParse(value) {
      if (typeof value != "string") {
        value = value.toString();
      }
      assertUInt64String(value);
      return value;
    },
    enc(value) {
      if (typeof value != "string") {
        value = value.toString();
      }
      assertInt64String(value);
      return int64FromString(value);
    },
    uEnc(value) {
      if (typeof value != "string") {
        value = value.toString();
      }
      assertUInt64String(value);
      return int64FromString(value);
    },
    dec(lo, hi) {
      return int64ToString(lo, hi);
    },
    uDec(lo, hi) {
      return uInt64ToString(lo, hi);
    }
  };
}
function assertInt64String(value) {
  if (!/^-?[0-9]+$/.test(value)) {
    throw new Error("invalid int64: " + value);
  }
}
function assertUInt64String(value) {
  if (!/^[0-9]+$/.test(value)) {
    throw new Error("invalid uint64: " + value);
  }
}

// node_modules/@bufbuild/protobuf/dist/esm/reflect/scalar.js
function scalarZeroValue(type, longAsString) {
  switch (type) {
    case ScalarType.STRING:
      return "";
    case ScalarType.BOOL:
      return false;
    case ScalarType.DOUBLE:
    case ScalarType.FLOAT:
      return 0;
    case ScalarType.INT64:
    case ScalarType.UINT64:
    case ScalarType.SFIXED64:
    case ScalarType.FIXED64:
    case ScalarType.SINT64:
      return longAsString ? "0" : protoInt64.zero;
    case ScalarType.BYTES:
      return new Uint8Array(0);
    default:
      return 0;
  }
}

// node_modules/@bufbuild/protobuf/dist/esm/reflect/unsafe.js
function unsafeIsSetExplicit(target, localName) {
  return Object.prototype.hasOwnProperty.call(target, localName) && target[localName] !== void 0;
}
function setOwn(obj, key, value) {
  if (key === "__proto__") {
    Object.defineProperty(obj, "__proto__", {
      value,
      writable: true,
      enumerable: true,
      configurable: true
    });
  } else {
    obj[key] = value;
  }
}

// node_modules/@bufbuild/protobuf/dist/esm/reflect/guard.js
function isObject(arg) {
  return arg !== null && typeof arg == "object" && !Array.isArray(arg);
}

// node_modules/@bufbuild/protobuf/dist/esm/wkt/wrappers.js
function isWrapperDesc(messageDesc2) {
  const f = messageDesc2.fields[0];
  return isWrapperTypeName(messageDesc2.typeName) && f !== void 0 && f.fieldKind == "scalar" && f.name == "value" && f.number == 1;
}
var wrapperTypeNames = /* @__PURE__ */ new Set([
  "google.protobuf.DoubleValue",
  "google.protobuf.FloatValue",
  "google.protobuf.Int64Value",
  "google.protobuf.UInt64Value",
  "google.protobuf.Int32Value",
  "google.protobuf.UInt32Value",
  "google.protobuf.BoolValue",
  "google.protobuf.StringValue",
  "google.protobuf.BytesValue"
]);
function isWrapperTypeName(name) {
  return wrapperTypeNames.has(name);
}

// node_modules/@bufbuild/protobuf/dist/esm/create.js
var EDITION_PROTO3 = 999;
var EDITION_PROTO2 = 998;
var IMPLICIT = 2;
function create(schema, init) {
  if (isMessage(init, schema)) {
    return init;
  }
  return compiledCreate(schema)(init);
}
var compiledCreates = /* @__PURE__ */ new WeakMap();
function compiledCreate(desc) {
  let compiled = compiledCreates.get(desc);
  if (compiled === void 0) {
    compiled = compileCreate(desc);
    compiledCreates.set(desc, compiled);
  }
  return compiled;
}
var INIT_SINGULAR = 0;
var INIT_LIST = 1;
var INIT_MAP = 2;
var INIT_ONEOF = 3;
function compileCreate(desc) {
  const typeName = desc.typeName;
  const { properties, prototype } = compileInitMessage(desc);
  return (init) => {
    let message;
    if (prototype !== void 0) {
      message = Object.create(prototype);
      message.$typeName = typeName;
    } else {
      message = { $typeName: typeName };
    }
    for (let i = 0; i < properties.length; i++) {
      const property = properties[i];
      const name = property.name;
      const initValue = init === null || init === void 0 ? void 0 : init[name];
      switch (property.kind) {
        case INIT_SINGULAR:
          if (initValue != null) {
            message[name] = property.convert !== void 0 ? property.convert(initValue) : initValue;
          } else if (property.constant !== void 0) {
            message[name] = property.constant;
          }
          break;
        case INIT_LIST:
          message[name] = property.convert !== void 0 && Array.isArray(initValue) ? initValue.map(property.convert) : initValue !== null && initValue !== void 0 ? initValue : [];
          break;
        case INIT_MAP:
          if (property.convert === void 0 || !isObject(initValue)) {
            message[name] = initValue !== null && initValue !== void 0 ? initValue : {};
          } else {
            const converted = {};
            const keys = Object.keys(initValue);
            for (let k = 0; k < keys.length; k++) {
              setOwn(converted, keys[k], property.convert(initValue[keys[k]]));
            }
            message[name] = converted;
          }
          break;
        case INIT_ONEOF: {
          const oneofValue = initValue;
          if ((oneofValue === null || oneofValue === void 0 ? void 0 : oneofValue.case) != null) {
            const convert = property.convert.get(oneofValue.case);
            if (convert !== void 0) {
              message[name] = {
                case: oneofValue.case,
                value: convert(oneofValue.value)
              };
              break;
            }
          }
          message[name] = { case: void 0 };
          break;
        }
      }
    }
    return message;
  };
}
function compileInitMessage(desc) {
  var _a, _b;
  const properties = [];
  const prototype = {};
  const usePrototype = needsPrototypeChain(desc);
  for (const member of desc.members) {
    const name = member.localName;
    if (member.kind == "oneof") {
      properties.push({
        name,
        kind: INIT_ONEOF,
        constant: void 0,
        convert: compileConvertOneof(member)
      });
      continue;
    }
    switch (member.fieldKind) {
      case "message": {
        properties.push({
          name,
          kind: INIT_SINGULAR,
          constant: void 0,
          convert: compileConvertMessage(member)
        });
        break;
      }
      case "list": {
        properties.push({
          name,
          kind: INIT_LIST,
          constant: void 0,
          convert: member.listKind == "message" ? (_a = compileConvertMessage(member)) !== null && _a !== void 0 ? _a : ((value) => value) : member.scalar == ScalarType.BYTES ? toU8Arr : void 0
        });
        break;
      }
      case "map": {
        properties.push({
          name,
          kind: INIT_MAP,
          constant: void 0,
          convert: member.mapKind == "message" ? (_b = compileConvertMessage(member)) !== null && _b !== void 0 ? _b : ((value) => value) : member.scalar == ScalarType.BYTES ? toU8Arr : void 0
        });
        break;
      }
      default: {
        const zeroValue = createZeroValue(member);
        properties.push({
          name,
          kind: INIT_SINGULAR,
          constant: member.presence == IMPLICIT ? zeroValue : void 0,
          convert: member.fieldKind == "scalar" && member.scalar == ScalarType.BYTES ? toU8Arr : void 0
        });
        if (usePrototype) {
          prototype[name] = zeroValue;
        }
        break;
      }
    }
  }
  return {
    properties,
    prototype: usePrototype ? prototype : void 0
  };
}
function compileConvertOneof(oneof) {
  const converters = /* @__PURE__ */ new Map();
  for (const field of oneof.fields) {
    let convert;
    if (field.fieldKind == "message") {
      convert = compileConvertMessage(field);
    } else if (field.fieldKind == "scalar" && field.scalar == ScalarType.BYTES) {
      convert = toU8Arr;
    }
    converters.set(field.localName, convert !== null && convert !== void 0 ? convert : ((value) => value));
  }
  return converters;
}
function compileConvertMessage(field) {
  if (field.fieldKind == "message" && !field.oneof && isWrapperDesc(field.message)) {
    return field.message.fields[0].scalar == ScalarType.BYTES ? toU8Arr : void 0;
  }
  if (field.message.typeName == "google.protobuf.Struct" && field.parent.typeName !== "google.protobuf.Value") {
    return void 0;
  }
  const messageDesc2 = field.message;
  let compiled;
  return (value) => {
    if (!isObject(value) || isMessage(value, messageDesc2)) {
      return value;
    }
    compiled !== null && compiled !== void 0 ? compiled : compiled = compiledCreate(messageDesc2);
    return compiled(value);
  };
}
function toU8Arr(value) {
  return Array.isArray(value) ? new Uint8Array(value) : value;
}
function needsPrototypeChain(desc) {
  switch (desc.file.edition) {
    case EDITION_PROTO3:
      return false;
    case EDITION_PROTO2:
      return true;
    default:
      return desc.fields.some((f) => f.presence != IMPLICIT && f.fieldKind != "message" && !f.oneof);
  }
}
function createZeroValue(field) {
  const defaultValue = field.getDefaultValue();
  if (defaultValue !== void 0) {
    return field.fieldKind == "scalar" && field.longAsString ? defaultValue.toString() : defaultValue;
  }
  return field.fieldKind == "scalar" ? scalarZeroValue(field.scalar, field.longAsString) : field.enum.values[0].number;
}

// node_modules/@bufbuild/protobuf/dist/esm/reflect/error.js
var FieldError = class extends Error {
  constructor(fieldOrOneof, message, name = "FieldValueInvalidError") {
    super(message);
    this.name = name;
    this.field = () => fieldOrOneof;
  }
};

// src/utf8.ts
var encoder;
var decoder;
function encodeUtf8(text) {
  encoder ??= new TextEncoder();
  return encoder.encode(text);
}
function decodeUtf8(bytes) {
  if (typeof TextDecoder === "undefined") {
    let escaped = "";
    for (const byte of bytes) escaped += `${byte < 16 ? "%0" : "%"}${byte.toString(16)}`;
    return decodeURIComponent(escaped);
  }
  decoder ??= new TextDecoder("utf-8", { ignoreBOM: true });
  return decoder.decode(bytes);
}
function checkUtf8(text) {
  try {
    encodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}
function emulateEncodeInto(encode2) {
  return (text, target) => {
    const bytes = encode2(text);
    target.set(bytes);
    return { written: bytes.length };
  };
}
function getTextEncoding() {
  return { encodeUtf8, encodeUtf8Into: emulateEncodeInto(encodeUtf8), decodeUtf8, checkUtf8 };
}

// node_modules/@bufbuild/protobuf/dist/esm/wire/binary-encoding.js
var WireType;
(function(WireType2) {
  WireType2[WireType2["Varint"] = 0] = "Varint";
  WireType2[WireType2["Bit64"] = 1] = "Bit64";
  WireType2[WireType2["LengthDelimited"] = 2] = "LengthDelimited";
  WireType2[WireType2["StartGroup"] = 3] = "StartGroup";
  WireType2[WireType2["EndGroup"] = 4] = "EndGroup";
  WireType2[WireType2["Bit32"] = 5] = "Bit32";
})(WireType || (WireType = {}));
var UINT32_MAX = 4294967295;
var INT32_MAX = 2147483647;
var INT32_MIN = -2147483648;
var BinaryWriter = class {
  constructor(encodeUtf82) {
    this.stackPos = [];
    this.encodeUtf8Into = encodeUtf82 ? emulateEncodeInto(encodeUtf82) : getTextEncoding().encodeUtf8Into;
    this.buffer = EMPTY_BUFFER;
    this.viewCache = EMPTY_VIEW;
    this.pos = 0;
  }
  ensureCapacity(size) {
    const required = this.pos + size;
    if (required > this.buffer.length) {
      let newLen = this.buffer.length || INITIAL_SIZE;
      while (newLen < required)
        newLen *= 2;
      const newBuf = new Uint8Array(newLen);
      if (this.pos > 0)
        newBuf.set(this.buffer);
      this.buffer = newBuf;
    }
  }
  /**
   * The DataView over `buffer`, rebuilt only if the buffer has grown since it
   * was last used.
   */
  view() {
    const bytes = this.buffer;
    const view = this.viewCache;
    if (view.byteLength === bytes.byteLength)
      return view;
    const newView = new DataView(bytes.buffer);
    this.viewCache = newView;
    return newView;
  }
  /**
   * Return all bytes written and reset this writer.
   */
  finish() {
    const result = this.buffer.slice(0, this.pos);
    this.pos = 0;
    this.stackPos = [];
    return result;
  }
  /**
   * Start a new fork for length-delimited data like a message
   * or a packed repeated field.
   *
   * Must be joined later with `join()`.
   */
  fork() {
    this.stackPos.push(this.pos);
    this.ensureCapacity(DEFAULT_LEN_PREFIX_SIZE);
    this.buffer[this.pos++] = 0;
    return this;
  }
  /**
   * Join the last fork. Write its length and bytes, then
   * return to the previous state.
   */
  join() {
    const forkPos = this.stackPos.pop();
    if (forkPos === void 0)
      throw new Error("invalid state, fork stack empty");
    const len = this.pos - forkPos - DEFAULT_LEN_PREFIX_SIZE;
    const lenPrefixSize = varint32Size(len);
    if (lenPrefixSize > DEFAULT_LEN_PREFIX_SIZE) {
      this.ensureCapacity(lenPrefixSize - DEFAULT_LEN_PREFIX_SIZE);
      this.buffer.copyWithin(forkPos + lenPrefixSize, forkPos + DEFAULT_LEN_PREFIX_SIZE, this.pos);
    }
    this.pos = forkPos;
    this.uint32(len);
    this.pos += len;
    return this;
  }
  /**
   * Writes a tag (field number and wire type).
   *
   * Equivalent to `uint32( (fieldNo << 3 | type) >>> 0 )`.
   *
   * Generated code should compute the tag ahead of time and call `uint32()`.
   */
  tag(fieldNo, type) {
    return this.uint32((fieldNo << 3 | type) >>> 0);
  }
  /**
   * Write a chunk of raw bytes.
   */
  raw(chunk) {
    this.ensureCapacity(chunk.length);
    this.buffer.set(chunk, this.pos);
    this.pos += chunk.length;
    return this;
  }
  /**
   * Write a `uint32` value, an unsigned 32 bit varint.
   */
  uint32(value) {
    assertUInt32(value);
    this.ensureCapacity(5);
    if (value < 128) {
      this.buffer[this.pos++] = value;
      return this;
    }
    while (value > 127) {
      this.buffer[this.pos++] = value & 127 | 128;
      value >>>= 7;
    }
    this.buffer[this.pos++] = value;
    return this;
  }
  /**
   * Write a `int32` value, a signed 32 bit varint.
   */
  int32(value) {
    assertInt32(value);
    if (value >= 0) {
      return this.uint32(value);
    }
    this.ensureCapacity(10);
    for (let i = 0; i < 9; i++) {
      this.buffer[this.pos++] = value & 127 | 128;
      value >>= 7;
    }
    this.buffer[this.pos++] = 1;
    return this;
  }
  /**
   * Write a `bool` value, a varint.
   */
  bool(value) {
    this.ensureCapacity(1);
    this.buffer[this.pos++] = value ? 1 : 0;
    return this;
  }
  /**
   * Write a `bytes` value, length-delimited arbitrary data.
   */
  bytes(value) {
    this.uint32(value.byteLength);
    return this.raw(value);
  }
  /**
   * Write a `string` value, length-delimited data converted to UTF-8 text.
   */
  string(value) {
    if (typeof value !== "string") {
      value = String(value);
    }
    const len = value.length;
    if (len <= ASCII_MAX_LENGTH) {
      this.ensureCapacity(len + 1);
      const ascii = this.buffer;
      let pos = this.pos;
      ascii[pos++] = len;
      let i = 0;
      for (; i < len; i++) {
        const code = value.charCodeAt(i);
        if (code > 127)
          break;
        ascii[pos++] = code;
      }
      if (i == len) {
        this.pos = pos;
        return this;
      }
    }
    this.ensureCapacity(len * 3 + 5);
    const lenPrefixSizeGuess = varint32Size(len);
    const buf = this.buffer;
    const start = this.pos;
    const { written } = this.encodeUtf8Into(value, buf.subarray(start + lenPrefixSizeGuess));
    const lenPrefixSize = varint32Size(written);
    if (lenPrefixSize != lenPrefixSizeGuess) {
      buf.copyWithin(start + lenPrefixSize, start + lenPrefixSizeGuess, start + lenPrefixSizeGuess + written);
    }
    this.uint32(written);
    this.pos += written;
    return this;
  }
  /**
   * Write a `float` value, 32-bit floating point number.
   */
  float(value) {
    assertFloat32(value);
    this.ensureCapacity(4);
    this.view().setFloat32(this.pos, value, true);
    this.pos += 4;
    return this;
  }
  /**
   * Write a `double` value, a 64-bit floating point number.
   */
  double(value) {
    this.ensureCapacity(8);
    this.view().setFloat64(this.pos, value, true);
    this.pos += 8;
    return this;
  }
  /**
   * Write a `fixed32` value, an unsigned, fixed-length 32-bit integer.
   */
  fixed32(value) {
    assertUInt32(value);
    this.ensureCapacity(4);
    this.view().setUint32(this.pos, value, true);
    this.pos += 4;
    return this;
  }
  /**
   * Write a `sfixed32` value, a signed, fixed-length 32-bit integer.
   */
  sfixed32(value) {
    assertInt32(value);
    this.ensureCapacity(4);
    this.view().setInt32(this.pos, value, true);
    this.pos += 4;
    return this;
  }
  /**
   * Write a `sint32` value, a signed, zigzag-encoded 32-bit varint.
   */
  sint32(value) {
    assertInt32(value);
    return this.uint32((value << 1 ^ value >> 31) >>> 0);
  }
  /**
   * Write a `sfixed64` value, a signed, fixed-length 64-bit integer.
   */
  sfixed64(value) {
    const tc = protoInt64.enc(value);
    this.ensureCapacity(8);
    const view = this.view();
    view.setInt32(this.pos, tc.lo, true);
    view.setInt32(this.pos + 4, tc.hi, true);
    this.pos += 8;
    return this;
  }
  /**
   * Write a `fixed64` value, an unsigned, fixed-length 64 bit integer.
   */
  fixed64(value) {
    const tc = protoInt64.uEnc(value);
    this.ensureCapacity(8);
    const view = this.view();
    view.setInt32(this.pos, tc.lo, true);
    view.setInt32(this.pos + 4, tc.hi, true);
    this.pos += 8;
    return this;
  }
  /**
   * Write a `int64` value, a signed 64-bit varint.
   */
  int64(value) {
    const tc = protoInt64.enc(value);
    return this.writeVarint64(tc.lo, tc.hi);
  }
  /**
   * Write a `sint64` value, a signed, zig-zag-encoded 64-bit varint.
   */
  sint64(value) {
    const tc = protoInt64.enc(value), sign = tc.hi >> 31, lo = tc.lo << 1 ^ sign, hi = (tc.hi << 1 | tc.lo >>> 31) ^ sign;
    return this.writeVarint64(lo, hi);
  }
  /**
   * Write a `uint64` value, an unsigned 64-bit varint.
   */
  uint64(value) {
    const tc = protoInt64.uEnc(value);
    return this.writeVarint64(tc.lo, tc.hi);
  }
  /**
   * Write a 64-bit varint directly into the buffer. Accepts the value as
   * split low/high 32-bit words.
   *
   * Ported from varint64write() to avoid the intermediate number[] buffer.
   * See https://github.com/protocolbuffers/protobuf/blob/8a71927d74a4ce34efe2d8769fda198f52d20d12/js/experimental/runtime/kernel/writer.js#L344
   */
  writeVarint64(lo, hi) {
    this.ensureCapacity(10);
    const buf = this.buffer;
    let pos = this.pos;
    for (let i = 0; i < 28; i = i + 7) {
      const shift = lo >>> i;
      const hasNext = !(shift >>> 7 == 0 && hi == 0);
      buf[pos++] = (hasNext ? shift | 128 : shift) & 255;
      if (!hasNext) {
        this.pos = pos;
        return this;
      }
    }
    const splitBits = lo >>> 28 & 15 | (hi & 7) << 4;
    const hasMoreBits = !(hi >> 3 == 0);
    buf[pos++] = (hasMoreBits ? splitBits | 128 : splitBits) & 255;
    if (!hasMoreBits) {
      this.pos = pos;
      return this;
    }
    for (let i = 3; i < 31; i = i + 7) {
      const shift = hi >>> i;
      const hasNext = !(shift >>> 7 == 0);
      buf[pos++] = (hasNext ? shift | 128 : shift) & 255;
      if (!hasNext) {
        this.pos = pos;
        return this;
      }
    }
    buf[pos++] = hi >>> 31 & 1;
    this.pos = pos;
    return this;
  }
};
var INITIAL_SIZE = 128;
var DEFAULT_LEN_PREFIX_SIZE = 1;
var EMPTY_BUFFER = new Uint8Array(0);
var EMPTY_VIEW = new DataView(EMPTY_BUFFER.buffer);
var ASCII_MAX_LENGTH = 32;
function varint32Size(value) {
  if (value < 128)
    return 1;
  if (value < 16384)
    return 2;
  if (value < 2097152)
    return 3;
  if (value < 268435456)
    return 4;
  return 5;
}
var BinaryReader = class {
  constructor(buf, decodeUtf82 = getTextEncoding().decodeUtf8) {
    this.decodeUtf8 = decodeUtf82;
    this.varint64Lo = 0;
    this.varint64Hi = 0;
    this.varint64 = varint64read;
    this.uint32 = varint32read;
    this.buf = buf;
    this.len = buf.length;
    this.pos = 0;
    this.view = new DataView(buf.buffer, buf.byteOffset, buf.byteLength);
  }
  /**
   * Reads a tag - field number and wire type. Tags are uint32 varints; values
   * that do not fit in uint32 are rejected.
   */
  tag() {
    const start = this.pos;
    const tag = this.uint32();
    const bytesRead = this.pos - start;
    if (bytesRead > 5 || bytesRead == 5 && this.buf[this.pos - 1] > 15) {
      throw new Error("illegal tag: varint overflows uint32");
    }
    const fieldNo = tag >>> 3;
    const wireType = tag & 7;
    if (fieldNo <= 0 || wireType > 5) {
      throw new Error("illegal tag: field no " + fieldNo + " wire type " + wireType);
    }
    return [fieldNo, wireType];
  }
  /**
   * Skip one element and return the skipped data.
   *
   * When skipping StartGroup, provide the tags field number to check for
   * matching field number in the EndGroup tag. Recursion into nested groups
   * is guarded by the `recursionLimit` argument: When the limit is reached,
   * this method throws.
   */
  skip(wireType, fieldNo, recursionLimit = 100) {
    let start = this.pos;
    switch (wireType) {
      case WireType.Varint:
        while (this.buf[this.pos++] & 128) {
        }
        break;
      // @ts-ignore TS7029: Fallthrough case in switch -- ignore instead of expect-error for compiler settings without noFallthroughCasesInSwitch: true
      case WireType.Bit64:
        this.pos += 4;
      case WireType.Bit32:
        this.pos += 4;
        break;
      case WireType.LengthDelimited:
        let len = this.uint32();
        this.pos += len;
        break;
      case WireType.StartGroup:
        if (recursionLimit <= 0) {
          throw new Error("maximum recursion depth reached");
        }
        for (; ; ) {
          const [fn, wt] = this.tag();
          if (wt === WireType.EndGroup) {
            if (fieldNo !== void 0 && fn !== fieldNo) {
              throw new Error("invalid end group tag");
            }
            break;
          }
          this.skip(wt, fn, recursionLimit - 1);
        }
        break;
      default:
        throw new Error("cant skip wire type " + wireType);
    }
    this.assertBounds();
    return this.buf.subarray(start, this.pos);
  }
  /**
   * Throws error if position in byte array is out of range.
   */
  assertBounds() {
    if (this.pos > this.len)
      throw new RangeError("premature EOF");
  }
  /**
   * Read a `int32` field, a signed 32 bit varint.
   */
  int32() {
    return this.uint32() | 0;
  }
  /**
   * Read a `sint32` field, a signed, zigzag-encoded 32-bit varint.
   */
  sint32() {
    let zze = this.uint32();
    return zze >>> 1 ^ -(zze & 1);
  }
  /**
   * Read a `int64` field, a signed 64-bit varint.
   */
  int64() {
    this.varint64();
    return protoInt64.dec(this.varint64Lo, this.varint64Hi);
  }
  /**
   * Read a `uint64` field, an unsigned 64-bit varint.
   */
  uint64() {
    this.varint64();
    return protoInt64.uDec(this.varint64Lo, this.varint64Hi);
  }
  /**
   * Read a `sint64` field, a signed, zig-zag-encoded 64-bit varint.
   */
  sint64() {
    this.varint64();
    let lo = this.varint64Lo;
    let hi = this.varint64Hi;
    let s = -(lo & 1);
    lo = (lo >>> 1 | (hi & 1) << 31) ^ s;
    hi = hi >>> 1 ^ s;
    return protoInt64.dec(lo, hi);
  }
  /**
   * Read a `bool` field, a variant.
   */
  bool() {
    const b = this.buf[this.pos];
    if (b < 128) {
      this.pos++;
      return b !== 0;
    }
    this.varint64();
    return this.varint64Lo !== 0 || this.varint64Hi !== 0;
  }
  /**
   * Read a `fixed32` field, an unsigned, fixed-length 32-bit integer.
   */
  fixed32() {
    return this.view.getUint32((this.pos += 4) - 4, true);
  }
  /**
   * Read a `sfixed32` field, a signed, fixed-length 32-bit integer.
   */
  sfixed32() {
    return this.view.getInt32((this.pos += 4) - 4, true);
  }
  /**
   * Read a `fixed64` field, an unsigned, fixed-length 64 bit integer.
   */
  fixed64() {
    return protoInt64.uDec(this.sfixed32(), this.sfixed32());
  }
  /**
   * Read a `fixed64` field, a signed, fixed-length 64-bit integer.
   */
  sfixed64() {
    return protoInt64.dec(this.sfixed32(), this.sfixed32());
  }
  /**
   * Read a `float` field, 32-bit floating point number.
   */
  float() {
    return this.view.getFloat32((this.pos += 4) - 4, true);
  }
  /**
   * Read a `double` field, a 64-bit floating point number.
   */
  double() {
    return this.view.getFloat64((this.pos += 8) - 8, true);
  }
  /**
   * Read a `bytes` field, length-delimited arbitrary data.
   */
  bytes() {
    let len = this.uint32(), start = this.pos;
    this.pos += len;
    this.assertBounds();
    return this.buf.subarray(start, start + len);
  }
  /**
   * Read a `string` field, length-delimited data converted to UTF-8 text. If
   * `strict` is true, throw on invalid UTF-8 instead of substituting U+FFFD.
   */
  string(strict) {
    const len = this.uint32();
    const start = this.pos;
    this.pos += len;
    this.assertBounds();
    const buf = this.buf;
    if (len <= ASCII_MAX_LENGTH) {
      const codes2 = new Array(len);
      for (let i = 0; i < len; i++) {
        const byte = buf[start + i];
        if (byte > 127) {
          return this.decodeUtf8(buf.subarray(start, this.pos), strict);
        }
        codes2[i] = byte;
      }
      return String.fromCharCode.apply(String, codes2);
    }
    return this.decodeUtf8(buf.subarray(start, this.pos), strict);
  }
};
function assertInt32(arg) {
  if (typeof arg == "string") {
    arg = Number(arg);
  } else if (typeof arg != "number") {
    throw new Error("invalid int32: " + typeof arg);
  }
  if (!Number.isInteger(arg) || arg > INT32_MAX || arg < INT32_MIN)
    throw new Error("invalid int32: " + arg);
}
function assertUInt32(arg) {
  if (typeof arg == "string") {
    arg = Number(arg);
  } else if (typeof arg != "number") {
    throw new Error("invalid uint32: " + typeof arg);
  }
  if (!Number.isInteger(arg) || arg > UINT32_MAX || arg < 0)
    throw new Error("invalid uint32: " + arg);
}
function assertFloat32(arg) {
  if (typeof arg == "string") {
    const o = arg;
    arg = Number(arg);
    if (Number.isNaN(arg) && o !== "NaN") {
      throw new Error("invalid float32: " + o);
    }
  } else if (typeof arg != "number") {
    throw new Error("invalid float32: " + typeof arg);
  }
  if (!Number.isFinite(Math.fround(arg)) && Number.isFinite(arg)) {
    throw new Error("invalid float32: " + arg);
  }
}

// node_modules/@bufbuild/protobuf/dist/esm/reflect/message.js
var NULL_VALUE = 0;
function localMessageMapper(field) {
  if (usesJsonRepresentation(field)) {
    return {
      toMessage: (local) => wktStructToReflect(local),
      toLocal: (message) => wktStructToLocal(message)
    };
  }
  if (field.fieldKind == "message" && !field.oneof && isWrapperDesc(field.message)) {
    const wrapperDesc = field.message;
    const valueLocalName = wrapperDesc.fields[0].localName;
    return {
      toMessage: (local) => {
        const message = create(wrapperDesc);
        if (local !== void 0) {
          message[valueLocalName] = local;
        }
        return message;
      },
      toLocal: (message) => message[valueLocalName]
    };
  }
  const childDesc = field.message;
  return {
    toMessage: (local) => local === void 0 ? create(childDesc) : local,
    toLocal: (message) => message
  };
}
function usesJsonRepresentation(field) {
  return field.message.typeName == "google.protobuf.Struct" && field.parent.typeName != "google.protobuf.Value";
}
function wktStructToReflect(json) {
  const struct = {
    $typeName: "google.protobuf.Struct",
    fields: {}
  };
  if (isObject(json)) {
    for (const k of Object.keys(json)) {
      setOwn(struct.fields, k, wktValueToReflect(json[k]));
    }
  }
  return struct;
}
function wktStructToLocal(val) {
  const json = {};
  for (const k of Object.keys(val.fields)) {
    setOwn(json, k, wktValueToLocal(val.fields[k]));
  }
  return json;
}
function wktValueToLocal(val) {
  switch (val.kind.case) {
    case "structValue":
      return wktStructToLocal(val.kind.value);
    case "listValue":
      return val.kind.value.values.map(wktValueToLocal);
    case "nullValue":
    case void 0:
      return null;
    default:
      return val.kind.value;
  }
}
function wktValueToReflect(json) {
  const value = {
    $typeName: "google.protobuf.Value",
    kind: { case: void 0 }
  };
  switch (typeof json) {
    case "number":
      value.kind = { case: "numberValue", value: json };
      break;
    case "string":
      value.kind = { case: "stringValue", value: json };
      break;
    case "boolean":
      value.kind = { case: "boolValue", value: json };
      break;
    case "object":
      if (json === null) {
        value.kind = { case: "nullValue", value: NULL_VALUE };
      } else if (Array.isArray(json)) {
        const listValue = {
          $typeName: "google.protobuf.ListValue",
          values: []
        };
        if (Array.isArray(json)) {
          for (const e of json) {
            listValue.values.push(wktValueToReflect(e));
          }
        }
        value.kind = {
          case: "listValue",
          value: listValue
        };
      } else {
        value.kind = {
          case: "structValue",
          value: wktStructToReflect(json)
        };
      }
      break;
  }
  return value;
}

// src/bytes.ts
async function bytesOf(blob) {
  const buffer = await (blob.arrayBuffer?.() ?? new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result);
    reader.onerror = () => reject(reader.error);
    reader.readAsArrayBuffer(blob);
  }));
  return new Uint8Array(buffer);
}
function toBase64(bytes) {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}
function fromBase64(text) {
  return Uint8Array.from(atob(text), (c) => c.charCodeAt(0));
}

// node_modules/@bufbuild/protobuf/dist/esm/reflect/names.js
function protoCamelCase(snakeCase) {
  let capNext = false;
  const b = [];
  for (let i = 0; i < snakeCase.length; i++) {
    let c = snakeCase.charAt(i);
    switch (c) {
      case "_":
        capNext = true;
        break;
      case "0":
      case "1":
      case "2":
      case "3":
      case "4":
      case "5":
      case "6":
      case "7":
      case "8":
      case "9":
        b.push(c);
        capNext = false;
        break;
      default:
        if (capNext) {
          capNext = false;
          c = c.toUpperCase();
        }
        b.push(c);
        break;
    }
  }
  return b.join("");
}
var reservedObjectProperties = /* @__PURE__ */ new Set([
  // names reserved by JavaScript
  "constructor",
  "toString",
  "toJSON",
  "valueOf"
]);
function safeObjectProperty(name) {
  return reservedObjectProperties.has(name) ? name + "$" : name;
}

// node_modules/@bufbuild/protobuf/dist/esm/codegenv2/restore-json-names.js
function restoreJsonNames(message) {
  for (const f of message.field) {
    if (!unsafeIsSetExplicit(f, "jsonName")) {
      f.jsonName = protoCamelCase(f.name);
    }
  }
  message.nestedType.forEach(restoreJsonNames);
}

// node_modules/@bufbuild/protobuf/dist/esm/wire/text-format.js
function parseTextFormatEnumValue(descEnum, value) {
  const enumValue = descEnum.values.find((v) => v.name === value);
  if (!enumValue) {
    throw new Error(`cannot parse ${descEnum} default value: ${value}`);
  }
  return enumValue.number;
}
function parseTextFormatScalarValue(type, value) {
  switch (type) {
    case ScalarType.STRING:
      return value;
    case ScalarType.BYTES: {
      const u = unescapeBytesDefaultValue(value);
      if (u === false) {
        throw new Error(`cannot parse ${ScalarType[type]} default value: ${value}`);
      }
      return u;
    }
    case ScalarType.INT64:
    case ScalarType.SFIXED64:
    case ScalarType.SINT64:
      return protoInt64.parse(value);
    case ScalarType.UINT64:
    case ScalarType.FIXED64:
      return protoInt64.uParse(value);
    case ScalarType.DOUBLE:
    case ScalarType.FLOAT:
      switch (value) {
        case "inf":
          return Number.POSITIVE_INFINITY;
        case "-inf":
          return Number.NEGATIVE_INFINITY;
        case "nan":
          return Number.NaN;
        default:
          return parseFloat(value);
      }
    case ScalarType.BOOL:
      return value === "true";
    case ScalarType.INT32:
    case ScalarType.UINT32:
    case ScalarType.SINT32:
    case ScalarType.FIXED32:
    case ScalarType.SFIXED32:
      return parseInt(value, 10);
  }
}
function unescapeBytesDefaultValue(str) {
  const b = [];
  const input = {
    tail: str,
    c: "",
    next() {
      if (this.tail.length == 0) {
        return false;
      }
      this.c = this.tail[0];
      this.tail = this.tail.substring(1);
      return true;
    },
    take(n) {
      if (this.tail.length >= n) {
        const r = this.tail.substring(0, n);
        this.tail = this.tail.substring(n);
        return r;
      }
      return false;
    }
  };
  while (input.next()) {
    switch (input.c) {
      case "\\":
        if (input.next()) {
          switch (input.c) {
            case "\\":
              b.push(input.c.charCodeAt(0));
              break;
            case "b":
              b.push(8);
              break;
            case "f":
              b.push(12);
              break;
            case "n":
              b.push(10);
              break;
            case "r":
              b.push(13);
              break;
            case "t":
              b.push(9);
              break;
            case "v":
              b.push(11);
              break;
            case "0":
            case "1":
            case "2":
            case "3":
            case "4":
            case "5":
            case "6":
            case "7": {
              const s = input.c;
              const t = input.take(2);
              if (t === false) {
                return false;
              }
              const n = parseInt(s + t, 8);
              if (Number.isNaN(n)) {
                return false;
              }
              b.push(n);
              break;
            }
            case "x": {
              const s = input.c;
              const t = input.take(2);
              if (t === false) {
                return false;
              }
              const n = parseInt(s + t, 16);
              if (Number.isNaN(n)) {
                return false;
              }
              b.push(n);
              break;
            }
            case "u": {
              const s = input.c;
              const t = input.take(4);
              if (t === false) {
                return false;
              }
              const n = parseInt(s + t, 16);
              if (Number.isNaN(n)) {
                return false;
              }
              const chunk = new Uint8Array(4);
              const view = new DataView(chunk.buffer);
              view.setInt32(0, n, true);
              b.push(chunk[0], chunk[1], chunk[2], chunk[3]);
              break;
            }
            case "U": {
              const s = input.c;
              const t = input.take(8);
              if (t === false) {
                return false;
              }
              const tc = protoInt64.uEnc(s + t);
              const chunk = new Uint8Array(8);
              const view = new DataView(chunk.buffer);
              view.setInt32(0, tc.lo, true);
              view.setInt32(4, tc.hi, true);
              b.push(chunk[0], chunk[1], chunk[2], chunk[3], chunk[4], chunk[5], chunk[6], chunk[7]);
              break;
            }
          }
        }
        break;
      default:
        b.push(input.c.charCodeAt(0));
    }
  }
  return new Uint8Array(b);
}

// node_modules/@bufbuild/protobuf/dist/esm/reflect/nested-types.js
function* nestedTypes(desc) {
  switch (desc.kind) {
    case "file":
      for (const message of desc.messages) {
        yield message;
        yield* nestedTypes(message);
      }
      yield* desc.enums;
      yield* desc.services;
      yield* desc.extensions;
      break;
    case "message":
      for (const message of desc.nestedMessages) {
        yield message;
        yield* nestedTypes(message);
      }
      yield* desc.nestedEnums;
      yield* desc.nestedExtensions;
      break;
  }
}

// node_modules/@bufbuild/protobuf/dist/esm/registry.js
function createEmbeddedFileRegistry(fileDescriptorProto, resolve) {
  return buildFileRegistry([fileDescriptorProto, resolve]);
}
function buildFileRegistry(args, check) {
  const registry = createBaseRegistry();
  if (!args.length) {
    return registry;
  }
  if ("$typeName" in args[0] && args[0].$typeName == "google.protobuf.FileDescriptorSet") {
    for (const file of args[0].file) {
      check === null || check === void 0 ? void 0 : check(file);
      addFile(file, registry);
    }
    return registry;
  }
  if ("$typeName" in args[0]) {
    let recurseDeps = function(file) {
      const deps = [];
      for (const protoFileName of file.dependency) {
        if (registry.getFile(protoFileName) != void 0) {
          continue;
        }
        if (seen.has(protoFileName)) {
          continue;
        }
        const dep = resolve(protoFileName);
        if (!dep) {
          throw new Error(`Unable to resolve ${protoFileName}, imported by ${file.name}`);
        }
        if ("kind" in dep) {
          registry.addFile(dep, false, true);
        } else {
          seen.add(dep.name);
          deps.push(dep);
        }
      }
      return deps.concat(...deps.map(recurseDeps));
    };
    const input = args[0];
    const resolve = args[1];
    const seen = /* @__PURE__ */ new Set();
    for (const file of [input, ...recurseDeps(input)].reverse()) {
      check === null || check === void 0 ? void 0 : check(file);
      addFile(file, registry);
    }
  } else {
    for (const fileReg of args) {
      for (const file of fileReg.files) {
        registry.addFile(file);
      }
    }
  }
  return registry;
}
function createBaseRegistry() {
  const types = /* @__PURE__ */ new Map();
  const extendees = /* @__PURE__ */ new Map();
  const files = /* @__PURE__ */ new Map();
  return {
    kind: "registry",
    types,
    extendees,
    [Symbol.iterator]() {
      return types.values();
    },
    get files() {
      return files.values();
    },
    addFile(file, skipTypes, withDeps) {
      files.set(file.proto.name, file);
      if (!skipTypes) {
        for (const type of nestedTypes(file)) {
          this.add(type);
        }
      }
      if (withDeps) {
        for (const f of file.dependencies) {
          this.addFile(f, skipTypes, withDeps);
        }
      }
    },
    add(desc) {
      if (desc.kind == "extension") {
        let numberToExt = extendees.get(desc.extendee.typeName);
        if (!numberToExt) {
          extendees.set(
            desc.extendee.typeName,
            // biome-ignore lint/suspicious/noAssignInExpressions: no
            numberToExt = /* @__PURE__ */ new Map()
          );
        }
        numberToExt.set(desc.number, desc);
      }
      types.set(desc.typeName, desc);
    },
    get(typeName) {
      return types.get(typeName);
    },
    getFile(fileName) {
      return files.get(fileName);
    },
    getMessage(typeName) {
      const t = types.get(typeName);
      return (t === null || t === void 0 ? void 0 : t.kind) == "message" ? t : void 0;
    },
    getEnum(typeName) {
      const t = types.get(typeName);
      return (t === null || t === void 0 ? void 0 : t.kind) == "enum" ? t : void 0;
    },
    getExtension(typeName) {
      const t = types.get(typeName);
      return (t === null || t === void 0 ? void 0 : t.kind) == "extension" ? t : void 0;
    },
    getExtensionFor(extendee, no) {
      var _a;
      return (_a = extendees.get(extendee.typeName)) === null || _a === void 0 ? void 0 : _a.get(no);
    },
    getService(typeName) {
      const t = types.get(typeName);
      return (t === null || t === void 0 ? void 0 : t.kind) == "service" ? t : void 0;
    }
  };
}
var EDITION_PROTO22 = 998;
var EDITION_PROTO32 = 999;
var EDITION_UNSTABLE = 9999;
var TYPE_STRING = 9;
var TYPE_GROUP = 10;
var TYPE_MESSAGE = 11;
var TYPE_BYTES = 12;
var TYPE_ENUM = 14;
var LABEL_REPEATED = 3;
var LABEL_REQUIRED = 2;
var JS_STRING = 1;
var IDEMPOTENCY_UNKNOWN = 0;
var EXPLICIT = 1;
var IMPLICIT2 = 2;
var LEGACY_REQUIRED = 3;
var PACKED = 1;
var DELIMITED = 2;
var OPEN = 1;
var VERIFY = 2;
var maximumEdition = 1002;
var featureDefaults = {
  // EDITION_PROTO2
  998: {
    fieldPresence: 1,
    // EXPLICIT,
    enumType: 2,
    // CLOSED,
    repeatedFieldEncoding: 2,
    // EXPANDED,
    utf8Validation: 3,
    // NONE,
    messageEncoding: 1,
    // LENGTH_PREFIXED,
    jsonFormat: 2,
    // LEGACY_BEST_EFFORT,
    enforceNamingStyle: 2,
    // STYLE_LEGACY,
    defaultSymbolVisibility: 1,
    // EXPORT_ALL,
    enforceProtoLimits: 1
    // LEGACY_NO_EXPLICIT_LIMITS,
  },
  // EDITION_PROTO3
  999: {
    fieldPresence: 2,
    // IMPLICIT,
    enumType: 1,
    // OPEN,
    repeatedFieldEncoding: 1,
    // PACKED,
    utf8Validation: 2,
    // VERIFY,
    messageEncoding: 1,
    // LENGTH_PREFIXED,
    jsonFormat: 1,
    // ALLOW,
    enforceNamingStyle: 2,
    // STYLE_LEGACY,
    defaultSymbolVisibility: 1,
    // EXPORT_ALL,
    enforceProtoLimits: 1
    // LEGACY_NO_EXPLICIT_LIMITS,
  },
  // EDITION_2023
  1e3: {
    fieldPresence: 1,
    // EXPLICIT,
    enumType: 1,
    // OPEN,
    repeatedFieldEncoding: 1,
    // PACKED,
    utf8Validation: 2,
    // VERIFY,
    messageEncoding: 1,
    // LENGTH_PREFIXED,
    jsonFormat: 1,
    // ALLOW,
    enforceNamingStyle: 2,
    // STYLE_LEGACY,
    defaultSymbolVisibility: 1,
    // EXPORT_ALL,
    enforceProtoLimits: 1
    // LEGACY_NO_EXPLICIT_LIMITS,
  },
  // EDITION_2024
  1001: {
    fieldPresence: 1,
    // EXPLICIT,
    enumType: 1,
    // OPEN,
    repeatedFieldEncoding: 1,
    // PACKED,
    utf8Validation: 2,
    // VERIFY,
    messageEncoding: 1,
    // LENGTH_PREFIXED,
    jsonFormat: 1,
    // ALLOW,
    enforceNamingStyle: 1,
    // STYLE2024,
    defaultSymbolVisibility: 2,
    // EXPORT_TOP_LEVEL,
    enforceProtoLimits: 1
    // LEGACY_NO_EXPLICIT_LIMITS,
  },
  // EDITION_2026
  1002: {
    fieldPresence: 1,
    // EXPLICIT,
    enumType: 1,
    // OPEN,
    repeatedFieldEncoding: 1,
    // PACKED,
    utf8Validation: 2,
    // VERIFY,
    messageEncoding: 1,
    // LENGTH_PREFIXED,
    jsonFormat: 1,
    // ALLOW,
    enforceNamingStyle: 3,
    // STYLE2026,
    defaultSymbolVisibility: 4,
    // STRICT,
    enforceProtoLimits: 2
    // PROTO_LIMITS2026,
  }
};
function addFile(proto, reg) {
  var _a, _b;
  const file = {
    kind: "file",
    proto,
    deprecated: (_b = (_a = proto.options) === null || _a === void 0 ? void 0 : _a.deprecated) !== null && _b !== void 0 ? _b : false,
    edition: getFileEdition(proto),
    name: proto.name.replace(/\.proto$/, ""),
    dependencies: findFileDependencies(proto, reg),
    enums: [],
    messages: [],
    extensions: [],
    services: [],
    toString() {
      return `file ${proto.name}`;
    }
  };
  const mapEntriesStore = /* @__PURE__ */ new Map();
  const mapEntries = {
    get(typeName) {
      return mapEntriesStore.get(typeName);
    },
    add(desc) {
      var _a2;
      assert(((_a2 = desc.proto.options) === null || _a2 === void 0 ? void 0 : _a2.mapEntry) === true);
      mapEntriesStore.set(desc.typeName, desc);
    }
  };
  for (const enumProto of proto.enumType) {
    addEnum(enumProto, file, void 0, reg);
  }
  for (const messageProto of proto.messageType) {
    addMessage(messageProto, file, void 0, reg, mapEntries);
  }
  for (const serviceProto of proto.service) {
    addService(serviceProto, file, reg);
  }
  addExtensions(file, reg);
  for (const mapEntry of mapEntriesStore.values()) {
    addFields(mapEntry, reg, mapEntries);
  }
  for (const message of file.messages) {
    addFields(message, reg, mapEntries);
    addExtensions(message, reg);
  }
  reg.addFile(file, true);
}
function addExtensions(desc, reg) {
  switch (desc.kind) {
    case "file":
      for (const proto of desc.proto.extension) {
        const ext = newField(proto, desc, reg);
        desc.extensions.push(ext);
        reg.add(ext);
      }
      break;
    case "message":
      for (const proto of desc.proto.extension) {
        const ext = newField(proto, desc, reg);
        desc.nestedExtensions.push(ext);
        reg.add(ext);
      }
      for (const message of desc.nestedMessages) {
        addExtensions(message, reg);
      }
      break;
  }
}
function addFields(message, reg, mapEntries) {
  const allOneofs = message.proto.oneofDecl.map((proto) => newOneof(proto, message));
  const oneofsSeen = /* @__PURE__ */ new Set();
  for (const proto of message.proto.field) {
    const oneof = findOneof(proto, allOneofs);
    const field = newField(proto, message, reg, oneof, mapEntries);
    message.fields.push(field);
    message.field[field.localName] = field;
    if (oneof === void 0) {
      message.members.push(field);
    } else {
      oneof.fields.push(field);
      if (!oneofsSeen.has(oneof)) {
        oneofsSeen.add(oneof);
        message.members.push(oneof);
      }
    }
  }
  for (const oneof of allOneofs.filter((o) => oneofsSeen.has(o))) {
    message.oneofs.push(oneof);
  }
  for (const child of message.nestedMessages) {
    addFields(child, reg, mapEntries);
  }
}
function addEnum(proto, file, parent, reg) {
  var _a, _b, _c, _d, _e, _f, _g;
  var _h, _j;
  const sharedPrefix = findEnumSharedPrefix(proto.name, proto.value);
  const desc = {
    kind: "enum",
    proto,
    deprecated: (_b = (_a = proto.options) === null || _a === void 0 ? void 0 : _a.deprecated) !== null && _b !== void 0 ? _b : false,
    file,
    parent,
    open: true,
    name: proto.name,
    typeName: makeTypeName(proto, parent, file),
    value: {},
    values: [],
    sharedPrefix,
    toString() {
      return `enum ${this.typeName}`;
    }
  };
  desc.open = isEnumOpen(desc);
  reg.add(desc);
  for (const p of proto.value) {
    const name = p.name;
    const value = {
      kind: "enum_value",
      proto: p,
      deprecated: (_d = (_c = p.options) === null || _c === void 0 ? void 0 : _c.deprecated) !== null && _d !== void 0 ? _d : false,
      parent: desc,
      name,
      localName: safeObjectProperty(sharedPrefix == void 0 ? name : name.substring(sharedPrefix.length)),
      number: p.number,
      jsonName: (_e = findEnumValueJsonName(p)) !== null && _e !== void 0 ? _e : name,
      toString() {
        return `enum value ${desc.typeName}.${name}`;
      }
    };
    desc.values.push(value);
    (_f = (_h = desc.value)[_j = p.number]) !== null && _f !== void 0 ? _f : _h[_j] = value;
  }
  ((_g = parent === null || parent === void 0 ? void 0 : parent.nestedEnums) !== null && _g !== void 0 ? _g : file.enums).push(desc);
}
function addMessage(proto, file, parent, reg, mapEntries) {
  var _a, _b, _c, _d;
  const desc = {
    kind: "message",
    proto,
    deprecated: (_b = (_a = proto.options) === null || _a === void 0 ? void 0 : _a.deprecated) !== null && _b !== void 0 ? _b : false,
    file,
    parent,
    name: proto.name,
    typeName: makeTypeName(proto, parent, file),
    fields: [],
    field: {},
    oneofs: [],
    members: [],
    nestedEnums: [],
    nestedMessages: [],
    nestedExtensions: [],
    toString() {
      return `message ${this.typeName}`;
    }
  };
  if (((_c = proto.options) === null || _c === void 0 ? void 0 : _c.mapEntry) === true) {
    mapEntries.add(desc);
  } else {
    ((_d = parent === null || parent === void 0 ? void 0 : parent.nestedMessages) !== null && _d !== void 0 ? _d : file.messages).push(desc);
    reg.add(desc);
  }
  for (const enumProto of proto.enumType) {
    addEnum(enumProto, file, desc, reg);
  }
  for (const messageProto of proto.nestedType) {
    addMessage(messageProto, file, desc, reg, mapEntries);
  }
}
function addService(proto, file, reg) {
  var _a, _b;
  const desc = {
    kind: "service",
    proto,
    deprecated: (_b = (_a = proto.options) === null || _a === void 0 ? void 0 : _a.deprecated) !== null && _b !== void 0 ? _b : false,
    file,
    name: proto.name,
    typeName: makeTypeName(proto, void 0, file),
    methods: [],
    method: {},
    toString() {
      return `service ${this.typeName}`;
    }
  };
  file.services.push(desc);
  reg.add(desc);
  for (const methodProto of proto.method) {
    const method = newMethod(methodProto, desc, reg);
    desc.methods.push(method);
    desc.method[method.localName] = method;
  }
}
function newMethod(proto, parent, reg) {
  var _a, _b, _c, _d;
  let methodKind;
  if (proto.clientStreaming && proto.serverStreaming) {
    methodKind = "bidi_streaming";
  } else if (proto.clientStreaming) {
    methodKind = "client_streaming";
  } else if (proto.serverStreaming) {
    methodKind = "server_streaming";
  } else {
    methodKind = "unary";
  }
  const input = reg.getMessage(trimLeadingDot(proto.inputType));
  const output = reg.getMessage(trimLeadingDot(proto.outputType));
  assert(input, `invalid MethodDescriptorProto: input_type ${proto.inputType} not found`);
  assert(output, `invalid MethodDescriptorProto: output_type ${proto.inputType} not found`);
  const name = proto.name;
  return {
    kind: "rpc",
    proto,
    deprecated: (_b = (_a = proto.options) === null || _a === void 0 ? void 0 : _a.deprecated) !== null && _b !== void 0 ? _b : false,
    parent,
    name,
    localName: safeObjectProperty(name.length ? safeObjectProperty(name[0].toLowerCase() + name.substring(1)) : name),
    methodKind,
    input,
    output,
    idempotency: (_d = (_c = proto.options) === null || _c === void 0 ? void 0 : _c.idempotencyLevel) !== null && _d !== void 0 ? _d : IDEMPOTENCY_UNKNOWN,
    toString() {
      return `rpc ${parent.typeName}.${name}`;
    }
  };
}
function newOneof(proto, parent) {
  return {
    kind: "oneof",
    proto,
    deprecated: false,
    parent,
    fields: [],
    name: proto.name,
    localName: safeObjectProperty(protoCamelCase(proto.name)),
    toString() {
      return `oneof ${parent.typeName}.${this.name}`;
    }
  };
}
function newField(proto, parentOrFile, reg, oneof, mapEntries) {
  var _a, _b, _c;
  const isExtension = mapEntries === void 0;
  const field = {
    kind: "field",
    proto,
    deprecated: (_b = (_a = proto.options) === null || _a === void 0 ? void 0 : _a.deprecated) !== null && _b !== void 0 ? _b : false,
    name: proto.name,
    number: proto.number,
    scalar: void 0,
    message: void 0,
    enum: void 0,
    presence: getFieldPresence(proto, oneof, isExtension, parentOrFile),
    utf8Validation: isUtf8Validated(proto, parentOrFile),
    listKind: void 0,
    mapKind: void 0,
    mapKey: void 0,
    delimitedEncoding: void 0,
    packed: void 0,
    longAsString: false,
    getDefaultValue: void 0
  };
  let toStr;
  if (isExtension) {
    const file = parentOrFile.kind == "file" ? parentOrFile : parentOrFile.file;
    const parent = parentOrFile.kind == "file" ? void 0 : parentOrFile;
    const typeName = makeTypeName(proto, parent, file);
    field.kind = "extension";
    field.file = file;
    field.parent = parent;
    field.oneof = void 0;
    field.typeName = typeName;
    field.jsonName = `[${typeName}]`;
    toStr = () => `extension ${typeName}`;
    const extendee = reg.getMessage(trimLeadingDot(proto.extendee));
    assert(extendee, `invalid FieldDescriptorProto: extendee ${proto.extendee} not found`);
    field.extendee = extendee;
  } else {
    const parent = parentOrFile;
    assert(parent.kind == "message");
    field.parent = parent;
    field.oneof = oneof;
    field.localName = oneof ? protoCamelCase(proto.name) : safeObjectProperty(protoCamelCase(proto.name));
    field.jsonName = proto.jsonName;
    toStr = () => `field ${parent.typeName}.${proto.name}`;
  }
  Object.defineProperty(field, "toString", {
    value: toStr,
    writable: true,
    enumerable: true,
    configurable: true
  });
  const label = proto.label;
  const type = proto.type;
  const jstype = (_c = proto.options) === null || _c === void 0 ? void 0 : _c.jstype;
  if (label === LABEL_REPEATED) {
    const mapEntry = type == TYPE_MESSAGE ? mapEntries === null || mapEntries === void 0 ? void 0 : mapEntries.get(trimLeadingDot(proto.typeName)) : void 0;
    if (mapEntry) {
      field.fieldKind = "map";
      const { key, value } = findMapEntryFields(mapEntry);
      field.mapKey = key.scalar;
      field.mapKind = value.fieldKind;
      field.message = value.message;
      field.delimitedEncoding = false;
      field.enum = value.enum;
      field.scalar = value.scalar;
      return field;
    }
    field.fieldKind = "list";
    switch (type) {
      case TYPE_MESSAGE:
      case TYPE_GROUP:
        field.listKind = "message";
        field.message = reg.getMessage(trimLeadingDot(proto.typeName));
        assert(field.message);
        field.delimitedEncoding = isDelimitedEncoding(proto, parentOrFile);
        break;
      case TYPE_ENUM:
        field.listKind = "enum";
        field.enum = reg.getEnum(trimLeadingDot(proto.typeName));
        assert(field.enum);
        break;
      default:
        field.listKind = "scalar";
        field.scalar = type;
        field.longAsString = jstype == JS_STRING;
        break;
    }
    field.packed = isPackedField(proto, parentOrFile);
    return field;
  }
  switch (type) {
    case TYPE_MESSAGE:
    case TYPE_GROUP:
      field.fieldKind = "message";
      field.message = reg.getMessage(trimLeadingDot(proto.typeName));
      assert(field.message, `invalid FieldDescriptorProto: type_name ${proto.typeName} not found`);
      field.delimitedEncoding = isDelimitedEncoding(proto, parentOrFile);
      field.getDefaultValue = () => void 0;
      break;
    case TYPE_ENUM: {
      const enumeration = reg.getEnum(trimLeadingDot(proto.typeName));
      assert(enumeration !== void 0, `invalid FieldDescriptorProto: type_name ${proto.typeName} not found`);
      field.fieldKind = "enum";
      field.enum = reg.getEnum(trimLeadingDot(proto.typeName));
      field.getDefaultValue = () => {
        return unsafeIsSetExplicit(proto, "defaultValue") ? parseTextFormatEnumValue(enumeration, proto.defaultValue) : void 0;
      };
      break;
    }
    default: {
      field.fieldKind = "scalar";
      field.scalar = type;
      field.longAsString = jstype == JS_STRING;
      field.getDefaultValue = () => {
        return unsafeIsSetExplicit(proto, "defaultValue") ? parseTextFormatScalarValue(type, proto.defaultValue) : void 0;
      };
      break;
    }
  }
  return field;
}
function getFileEdition(proto) {
  switch (proto.syntax) {
    case "":
    case "proto2":
      return EDITION_PROTO22;
    case "proto3":
      return EDITION_PROTO32;
    case "editions":
      if (proto.edition === EDITION_UNSTABLE) {
        return maximumEdition;
      }
      if (proto.edition in featureDefaults) {
        return proto.edition;
      }
      throw new Error(`${proto.name}: unsupported edition`);
    default:
      throw new Error(`${proto.name}: unsupported syntax "${proto.syntax}"`);
  }
}
function findFileDependencies(proto, reg) {
  return proto.dependency.map((wantName) => {
    const dep = reg.getFile(wantName);
    if (!dep) {
      throw new Error(`Cannot find ${wantName}, imported by ${proto.name}`);
    }
    return dep;
  });
}
function findEnumSharedPrefix(enumName, values) {
  const prefix2 = camelToSnakeCase(enumName) + "_";
  for (const value of values) {
    if (!value.name.toLowerCase().startsWith(prefix2)) {
      return void 0;
    }
    const shortName = value.name.substring(prefix2.length);
    if (shortName.length == 0) {
      return void 0;
    }
    if (/^\d/.test(shortName)) {
      return void 0;
    }
  }
  return prefix2;
}
function findEnumValueJsonName(proto) {
  var _a, _b;
  const extensionNumber = 998;
  const fieldNumber = 1;
  let jsonName;
  for (const uf of (_b = (_a = proto.options) === null || _a === void 0 ? void 0 : _a.$unknown) !== null && _b !== void 0 ? _b : []) {
    if (uf.no !== extensionNumber || uf.wireType !== WireType.LengthDelimited) {
      continue;
    }
    const reader = new BinaryReader(new BinaryReader(uf.data).bytes());
    while (reader.pos < reader.len) {
      const [no, wireType] = reader.tag();
      if (no === fieldNumber && wireType === WireType.LengthDelimited) {
        jsonName = reader.string();
      } else {
        reader.skip(wireType, no);
      }
    }
  }
  return jsonName;
}
function camelToSnakeCase(camel) {
  return (camel.substring(0, 1) + camel.substring(1).replace(/[A-Z]/g, (c) => "_" + c)).toLowerCase();
}
function makeTypeName(proto, parent, file) {
  let typeName;
  if (parent) {
    typeName = `${parent.typeName}.${proto.name}`;
  } else if (file.proto.package.length > 0) {
    typeName = `${file.proto.package}.${proto.name}`;
  } else {
    typeName = `${proto.name}`;
  }
  return typeName;
}
function trimLeadingDot(typeName) {
  return typeName.startsWith(".") ? typeName.substring(1) : typeName;
}
function findOneof(proto, allOneofs) {
  if (!unsafeIsSetExplicit(proto, "oneofIndex")) {
    return void 0;
  }
  if (proto.proto3Optional) {
    return void 0;
  }
  const oneof = allOneofs[proto.oneofIndex];
  assert(oneof, `invalid FieldDescriptorProto: oneof #${proto.oneofIndex} for field #${proto.number} not found`);
  return oneof;
}
function getFieldPresence(proto, oneof, isExtension, parent) {
  if (proto.label == LABEL_REQUIRED) {
    return LEGACY_REQUIRED;
  }
  if (proto.label == LABEL_REPEATED) {
    return IMPLICIT2;
  }
  if (!!oneof || proto.proto3Optional) {
    return EXPLICIT;
  }
  if (isExtension) {
    return EXPLICIT;
  }
  const resolved = resolveFeature("fieldPresence", { proto, parent });
  if (resolved == IMPLICIT2 && (proto.type == TYPE_MESSAGE || proto.type == TYPE_GROUP)) {
    return EXPLICIT;
  }
  return resolved;
}
function isPackedField(proto, parent) {
  if (proto.label != LABEL_REPEATED) {
    return false;
  }
  switch (proto.type) {
    case TYPE_STRING:
    case TYPE_BYTES:
    case TYPE_GROUP:
    case TYPE_MESSAGE:
      return false;
  }
  const o = proto.options;
  if (o && unsafeIsSetExplicit(o, "packed")) {
    return o.packed;
  }
  return PACKED == resolveFeature("repeatedFieldEncoding", {
    proto,
    parent
  });
}
function findMapEntryFields(mapEntry) {
  const key = mapEntry.fields.find((f) => f.number === 1);
  const value = mapEntry.fields.find((f) => f.number === 2);
  assert(key && key.fieldKind == "scalar" && key.scalar != ScalarType.BYTES && key.scalar != ScalarType.FLOAT && key.scalar != ScalarType.DOUBLE && value && value.fieldKind != "list" && value.fieldKind != "map");
  return { key, value };
}
function isEnumOpen(desc) {
  var _a;
  return OPEN == resolveFeature("enumType", {
    proto: desc.proto,
    parent: (_a = desc.parent) !== null && _a !== void 0 ? _a : desc.file
  });
}
function isDelimitedEncoding(proto, parent) {
  if (proto.type == TYPE_GROUP) {
    return true;
  }
  return DELIMITED == resolveFeature("messageEncoding", {
    proto,
    parent
  });
}
function isUtf8Validated(proto, parent) {
  return VERIFY == resolveFeature("utf8Validation", {
    proto,
    parent
  });
}
function resolveFeature(name, ref) {
  var _a, _b;
  const featureSet = (_a = ref.proto.options) === null || _a === void 0 ? void 0 : _a.features;
  if (featureSet) {
    const val = featureSet[name];
    if (val != 0) {
      return val;
    }
  }
  if ("kind" in ref) {
    if (ref.kind == "message") {
      return resolveFeature(name, (_b = ref.parent) !== null && _b !== void 0 ? _b : ref.file);
    }
    const editionDefaults = featureDefaults[ref.edition];
    if (!editionDefaults) {
      throw new Error(`feature default for edition ${ref.edition} not found`);
    }
    return editionDefaults[name];
  }
  return resolveFeature(name, ref.parent);
}
function assert(condition, msg) {
  if (!condition) {
    throw new Error(msg);
  }
}

// node_modules/@bufbuild/protobuf/dist/esm/codegenv2/boot.js
function boot(boot2) {
  const root = bootFileDescriptorProto(boot2);
  root.messageType.forEach(restoreJsonNames);
  const reg = createEmbeddedFileRegistry(root, () => void 0);
  return reg.getFile(root.name);
}
function bootFileDescriptorProto(init) {
  const proto = /* @__PURE__ */ Object.create({
    syntax: "",
    edition: 0
  });
  return Object.assign(proto, Object.assign(Object.assign({ $typeName: "google.protobuf.FileDescriptorProto", dependency: [], publicDependency: [], weakDependency: [], optionDependency: [], service: [], extension: [] }, init), { messageType: init.messageType.map(bootDescriptorProto), enumType: init.enumType.map(bootEnumDescriptorProto) }));
}
function bootDescriptorProto(init) {
  var _a, _b, _c, _d, _e, _f, _g, _h;
  const proto = /* @__PURE__ */ Object.create({
    visibility: 0
  });
  return Object.assign(proto, {
    $typeName: "google.protobuf.DescriptorProto",
    name: init.name,
    field: (_b = (_a = init.field) === null || _a === void 0 ? void 0 : _a.map(bootFieldDescriptorProto)) !== null && _b !== void 0 ? _b : [],
    extension: [],
    nestedType: (_d = (_c = init.nestedType) === null || _c === void 0 ? void 0 : _c.map(bootDescriptorProto)) !== null && _d !== void 0 ? _d : [],
    enumType: (_f = (_e = init.enumType) === null || _e === void 0 ? void 0 : _e.map(bootEnumDescriptorProto)) !== null && _f !== void 0 ? _f : [],
    extensionRange: (_h = (_g = init.extensionRange) === null || _g === void 0 ? void 0 : _g.map((e) => Object.assign({ $typeName: "google.protobuf.DescriptorProto.ExtensionRange" }, e))) !== null && _h !== void 0 ? _h : [],
    oneofDecl: [],
    reservedRange: [],
    reservedName: []
  });
}
function bootFieldDescriptorProto(init) {
  const proto = /* @__PURE__ */ Object.create({
    label: 1,
    typeName: "",
    extendee: "",
    defaultValue: "",
    oneofIndex: 0,
    jsonName: "",
    proto3Optional: false
  });
  return Object.assign(proto, Object.assign(Object.assign({ $typeName: "google.protobuf.FieldDescriptorProto" }, init), { options: init.options ? bootFieldOptions(init.options) : void 0 }));
}
function bootFieldOptions(init) {
  var _a, _b, _c;
  const proto = /* @__PURE__ */ Object.create({
    ctype: 0,
    packed: false,
    jstype: 0,
    lazy: false,
    unverifiedLazy: false,
    deprecated: false,
    weak: false,
    debugRedact: false,
    retention: 0
  });
  return Object.assign(proto, Object.assign(Object.assign({ $typeName: "google.protobuf.FieldOptions" }, init), { targets: (_a = init.targets) !== null && _a !== void 0 ? _a : [], editionDefaults: (_c = (_b = init.editionDefaults) === null || _b === void 0 ? void 0 : _b.map((e) => Object.assign({ $typeName: "google.protobuf.FieldOptions.EditionDefault" }, e))) !== null && _c !== void 0 ? _c : [], uninterpretedOption: [] }));
}
function bootEnumDescriptorProto(init) {
  const proto = /* @__PURE__ */ Object.create({
    visibility: 0
  });
  return Object.assign(proto, {
    $typeName: "google.protobuf.EnumDescriptorProto",
    name: init.name,
    reservedName: [],
    reservedRange: [],
    value: init.value.map((e) => Object.assign({ $typeName: "google.protobuf.EnumValueDescriptorProto" }, e))
  });
}

// node_modules/@bufbuild/protobuf/dist/esm/codegenv2/message.js
function messageDesc(file, path2, ...paths) {
  return paths.reduce((acc, cur) => acc.nestedMessages[cur], file.messages[path2]);
}

// node_modules/@bufbuild/protobuf/dist/esm/wkt/google/protobuf/descriptor_pb.js
var file_google_protobuf_descriptor = /* @__PURE__ */ boot({ "name": "google/protobuf/descriptor.proto", "package": "google.protobuf", "messageType": [{ "name": "FileDescriptorSet", "field": [{ "name": "file", "number": 1, "type": 11, "label": 3, "typeName": ".google.protobuf.FileDescriptorProto" }], "extensionRange": [{ "start": 536e6, "end": 536000001 }] }, { "name": "FileDescriptorProto", "field": [{ "name": "name", "number": 1, "type": 9, "label": 1 }, { "name": "package", "number": 2, "type": 9, "label": 1 }, { "name": "dependency", "number": 3, "type": 9, "label": 3 }, { "name": "public_dependency", "number": 10, "type": 5, "label": 3 }, { "name": "weak_dependency", "number": 11, "type": 5, "label": 3 }, { "name": "option_dependency", "number": 15, "type": 9, "label": 3 }, { "name": "message_type", "number": 4, "type": 11, "label": 3, "typeName": ".google.protobuf.DescriptorProto" }, { "name": "enum_type", "number": 5, "type": 11, "label": 3, "typeName": ".google.protobuf.EnumDescriptorProto" }, { "name": "service", "number": 6, "type": 11, "label": 3, "typeName": ".google.protobuf.ServiceDescriptorProto" }, { "name": "extension", "number": 7, "type": 11, "label": 3, "typeName": ".google.protobuf.FieldDescriptorProto" }, { "name": "options", "number": 8, "type": 11, "label": 1, "typeName": ".google.protobuf.FileOptions" }, { "name": "source_code_info", "number": 9, "type": 11, "label": 1, "typeName": ".google.protobuf.SourceCodeInfo" }, { "name": "syntax", "number": 12, "type": 9, "label": 1 }, { "name": "edition", "number": 14, "type": 14, "label": 1, "typeName": ".google.protobuf.Edition" }] }, { "name": "DescriptorProto", "field": [{ "name": "name", "number": 1, "type": 9, "label": 1 }, { "name": "field", "number": 2, "type": 11, "label": 3, "typeName": ".google.protobuf.FieldDescriptorProto" }, { "name": "extension", "number": 6, "type": 11, "label": 3, "typeName": ".google.protobuf.FieldDescriptorProto" }, { "name": "nested_type", "number": 3, "type": 11, "label": 3, "typeName": ".google.protobuf.DescriptorProto" }, { "name": "enum_type", "number": 4, "type": 11, "label": 3, "typeName": ".google.protobuf.EnumDescriptorProto" }, { "name": "extension_range", "number": 5, "type": 11, "label": 3, "typeName": ".google.protobuf.DescriptorProto.ExtensionRange" }, { "name": "oneof_decl", "number": 8, "type": 11, "label": 3, "typeName": ".google.protobuf.OneofDescriptorProto" }, { "name": "options", "number": 7, "type": 11, "label": 1, "typeName": ".google.protobuf.MessageOptions" }, { "name": "reserved_range", "number": 9, "type": 11, "label": 3, "typeName": ".google.protobuf.DescriptorProto.ReservedRange" }, { "name": "reserved_name", "number": 10, "type": 9, "label": 3 }, { "name": "visibility", "number": 11, "type": 14, "label": 1, "typeName": ".google.protobuf.SymbolVisibility" }], "nestedType": [{ "name": "ExtensionRange", "field": [{ "name": "start", "number": 1, "type": 5, "label": 1 }, { "name": "end", "number": 2, "type": 5, "label": 1 }, { "name": "options", "number": 3, "type": 11, "label": 1, "typeName": ".google.protobuf.ExtensionRangeOptions" }] }, { "name": "ReservedRange", "field": [{ "name": "start", "number": 1, "type": 5, "label": 1 }, { "name": "end", "number": 2, "type": 5, "label": 1 }] }] }, { "name": "ExtensionRangeOptions", "field": [{ "name": "uninterpreted_option", "number": 999, "type": 11, "label": 3, "typeName": ".google.protobuf.UninterpretedOption" }, { "name": "declaration", "number": 2, "type": 11, "label": 3, "typeName": ".google.protobuf.ExtensionRangeOptions.Declaration", "options": { "retention": 2 } }, { "name": "features", "number": 50, "type": 11, "label": 1, "typeName": ".google.protobuf.FeatureSet" }, { "name": "verification", "number": 3, "type": 14, "label": 1, "typeName": ".google.protobuf.ExtensionRangeOptions.VerificationState", "defaultValue": "UNVERIFIED", "options": { "retention": 2 } }], "nestedType": [{ "name": "Declaration", "field": [{ "name": "number", "number": 1, "type": 5, "label": 1 }, { "name": "full_name", "number": 2, "type": 9, "label": 1 }, { "name": "type", "number": 3, "type": 9, "label": 1 }, { "name": "reserved", "number": 5, "type": 8, "label": 1 }, { "name": "repeated", "number": 6, "type": 8, "label": 1 }] }], "enumType": [{ "name": "VerificationState", "value": [{ "name": "DECLARATION", "number": 0 }, { "name": "UNVERIFIED", "number": 1 }] }], "extensionRange": [{ "start": 990, "end": 999 }, { "start": 1e3, "end": 536870912 }] }, { "name": "FieldDescriptorProto", "field": [{ "name": "name", "number": 1, "type": 9, "label": 1 }, { "name": "number", "number": 3, "type": 5, "label": 1 }, { "name": "label", "number": 4, "type": 14, "label": 1, "typeName": ".google.protobuf.FieldDescriptorProto.Label" }, { "name": "type", "number": 5, "type": 14, "label": 1, "typeName": ".google.protobuf.FieldDescriptorProto.Type" }, { "name": "type_name", "number": 6, "type": 9, "label": 1 }, { "name": "extendee", "number": 2, "type": 9, "label": 1 }, { "name": "default_value", "number": 7, "type": 9, "label": 1 }, { "name": "oneof_index", "number": 9, "type": 5, "label": 1 }, { "name": "json_name", "number": 10, "type": 9, "label": 1 }, { "name": "options", "number": 8, "type": 11, "label": 1, "typeName": ".google.protobuf.FieldOptions" }, { "name": "proto3_optional", "number": 17, "type": 8, "label": 1 }], "enumType": [{ "name": "Type", "value": [{ "name": "TYPE_DOUBLE", "number": 1 }, { "name": "TYPE_FLOAT", "number": 2 }, { "name": "TYPE_INT64", "number": 3 }, { "name": "TYPE_UINT64", "number": 4 }, { "name": "TYPE_INT32", "number": 5 }, { "name": "TYPE_FIXED64", "number": 6 }, { "name": "TYPE_FIXED32", "number": 7 }, { "name": "TYPE_BOOL", "number": 8 }, { "name": "TYPE_STRING", "number": 9 }, { "name": "TYPE_GROUP", "number": 10 }, { "name": "TYPE_MESSAGE", "number": 11 }, { "name": "TYPE_BYTES", "number": 12 }, { "name": "TYPE_UINT32", "number": 13 }, { "name": "TYPE_ENUM", "number": 14 }, { "name": "TYPE_SFIXED32", "number": 15 }, { "name": "TYPE_SFIXED64", "number": 16 }, { "name": "TYPE_SINT32", "number": 17 }, { "name": "TYPE_SINT64", "number": 18 }] }, { "name": "Label", "value": [{ "name": "LABEL_OPTIONAL", "number": 1 }, { "name": "LABEL_REPEATED", "number": 3 }, { "name": "LABEL_REQUIRED", "number": 2 }] }] }, { "name": "OneofDescriptorProto", "field": [{ "name": "name", "number": 1, "type": 9, "label": 1 }, { "name": "options", "number": 2, "type": 11, "label": 1, "typeName": ".google.protobuf.OneofOptions" }] }, { "name": "EnumDescriptorProto", "field": [{ "name": "name", "number": 1, "type": 9, "label": 1 }, { "name": "value", "number": 2, "type": 11, "label": 3, "typeName": ".google.protobuf.EnumValueDescriptorProto" }, { "name": "options", "number": 3, "type": 11, "label": 1, "typeName": ".google.protobuf.EnumOptions" }, { "name": "reserved_range", "number": 4, "type": 11, "label": 3, "typeName": ".google.protobuf.EnumDescriptorProto.EnumReservedRange" }, { "name": "reserved_name", "number": 5, "type": 9, "label": 3 }, { "name": "visibility", "number": 6, "type": 14, "label": 1, "typeName": ".google.protobuf.SymbolVisibility" }], "nestedType": [{ "name": "EnumReservedRange", "field": [{ "name": "start", "number": 1, "type": 5, "label": 1 }, { "name": "end", "number": 2, "type": 5, "label": 1 }] }] }, { "name": "EnumValueDescriptorProto", "field": [{ "name": "name", "number": 1, "type": 9, "label": 1 }, { "name": "number", "number": 2, "type": 5, "label": 1 }, { "name": "options", "number": 3, "type": 11, "label": 1, "typeName": ".google.protobuf.EnumValueOptions" }] }, { "name": "ServiceDescriptorProto", "field": [{ "name": "name", "number": 1, "type": 9, "label": 1 }, { "name": "method", "number": 2, "type": 11, "label": 3, "typeName": ".google.protobuf.MethodDescriptorProto" }, { "name": "options", "number": 3, "type": 11, "label": 1, "typeName": ".google.protobuf.ServiceOptions" }] }, { "name": "MethodDescriptorProto", "field": [{ "name": "name", "number": 1, "type": 9, "label": 1 }, { "name": "input_type", "number": 2, "type": 9, "label": 1 }, { "name": "output_type", "number": 3, "type": 9, "label": 1 }, { "name": "options", "number": 4, "type": 11, "label": 1, "typeName": ".google.protobuf.MethodOptions" }, { "name": "client_streaming", "number": 5, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "server_streaming", "number": 6, "type": 8, "label": 1, "defaultValue": "false" }] }, { "name": "FileOptions", "field": [{ "name": "java_package", "number": 1, "type": 9, "label": 1 }, { "name": "java_outer_classname", "number": 8, "type": 9, "label": 1 }, { "name": "java_multiple_files", "number": 10, "type": 8, "label": 1, "defaultValue": "false", "options": {} }, { "name": "java_generate_equals_and_hash", "number": 20, "type": 8, "label": 1, "options": { "deprecated": true } }, { "name": "java_string_check_utf8", "number": 27, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "optimize_for", "number": 9, "type": 14, "label": 1, "typeName": ".google.protobuf.FileOptions.OptimizeMode", "defaultValue": "SPEED" }, { "name": "go_package", "number": 11, "type": 9, "label": 1 }, { "name": "cc_generic_services", "number": 16, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "java_generic_services", "number": 17, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "py_generic_services", "number": 18, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "deprecated", "number": 23, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "cc_enable_arenas", "number": 31, "type": 8, "label": 1, "defaultValue": "true", "options": {} }, { "name": "objc_class_prefix", "number": 36, "type": 9, "label": 1 }, { "name": "csharp_namespace", "number": 37, "type": 9, "label": 1 }, { "name": "swift_prefix", "number": 39, "type": 9, "label": 1 }, { "name": "php_class_prefix", "number": 40, "type": 9, "label": 1 }, { "name": "php_namespace", "number": 41, "type": 9, "label": 1 }, { "name": "php_metadata_namespace", "number": 44, "type": 9, "label": 1 }, { "name": "ruby_package", "number": 45, "type": 9, "label": 1 }, { "name": "features", "number": 50, "type": 11, "label": 1, "typeName": ".google.protobuf.FeatureSet" }, { "name": "uninterpreted_option", "number": 999, "type": 11, "label": 3, "typeName": ".google.protobuf.UninterpretedOption" }], "enumType": [{ "name": "OptimizeMode", "value": [{ "name": "SPEED", "number": 1 }, { "name": "CODE_SIZE", "number": 2 }, { "name": "LITE_RUNTIME", "number": 3 }] }], "extensionRange": [{ "start": 990, "end": 999 }, { "start": 1e3, "end": 536870912 }] }, { "name": "MessageOptions", "field": [{ "name": "message_set_wire_format", "number": 1, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "no_standard_descriptor_accessor", "number": 2, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "deprecated", "number": 3, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "map_entry", "number": 7, "type": 8, "label": 1 }, { "name": "deprecated_legacy_json_field_conflicts", "number": 11, "type": 8, "label": 1, "options": { "deprecated": true } }, { "name": "features", "number": 12, "type": 11, "label": 1, "typeName": ".google.protobuf.FeatureSet" }, { "name": "uninterpreted_option", "number": 999, "type": 11, "label": 3, "typeName": ".google.protobuf.UninterpretedOption" }], "extensionRange": [{ "start": 990, "end": 999 }, { "start": 1e3, "end": 536870912 }] }, { "name": "FieldOptions", "field": [{ "name": "ctype", "number": 1, "type": 14, "label": 1, "typeName": ".google.protobuf.FieldOptions.CType", "defaultValue": "STRING" }, { "name": "packed", "number": 2, "type": 8, "label": 1 }, { "name": "jstype", "number": 6, "type": 14, "label": 1, "typeName": ".google.protobuf.FieldOptions.JSType", "defaultValue": "JS_NORMAL" }, { "name": "lazy", "number": 5, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "unverified_lazy", "number": 15, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "deprecated", "number": 3, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "weak", "number": 10, "type": 8, "label": 1, "defaultValue": "false", "options": { "deprecated": true } }, { "name": "debug_redact", "number": 16, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "retention", "number": 17, "type": 14, "label": 1, "typeName": ".google.protobuf.FieldOptions.OptionRetention" }, { "name": "targets", "number": 19, "type": 14, "label": 3, "typeName": ".google.protobuf.FieldOptions.OptionTargetType" }, { "name": "edition_defaults", "number": 20, "type": 11, "label": 3, "typeName": ".google.protobuf.FieldOptions.EditionDefault" }, { "name": "features", "number": 21, "type": 11, "label": 1, "typeName": ".google.protobuf.FeatureSet" }, { "name": "feature_support", "number": 22, "type": 11, "label": 1, "typeName": ".google.protobuf.FieldOptions.FeatureSupport" }, { "name": "uninterpreted_option", "number": 999, "type": 11, "label": 3, "typeName": ".google.protobuf.UninterpretedOption" }], "nestedType": [{ "name": "EditionDefault", "field": [{ "name": "edition", "number": 3, "type": 14, "label": 1, "typeName": ".google.protobuf.Edition" }, { "name": "value", "number": 2, "type": 9, "label": 1 }] }, { "name": "FeatureSupport", "field": [{ "name": "edition_introduced", "number": 1, "type": 14, "label": 1, "typeName": ".google.protobuf.Edition" }, { "name": "edition_deprecated", "number": 2, "type": 14, "label": 1, "typeName": ".google.protobuf.Edition" }, { "name": "deprecation_warning", "number": 3, "type": 9, "label": 1 }, { "name": "edition_removed", "number": 4, "type": 14, "label": 1, "typeName": ".google.protobuf.Edition" }, { "name": "removal_error", "number": 5, "type": 9, "label": 1 }] }], "enumType": [{ "name": "CType", "value": [{ "name": "STRING", "number": 0 }, { "name": "CORD", "number": 1 }, { "name": "STRING_PIECE", "number": 2 }] }, { "name": "JSType", "value": [{ "name": "JS_NORMAL", "number": 0 }, { "name": "JS_STRING", "number": 1 }, { "name": "JS_NUMBER", "number": 2 }] }, { "name": "OptionRetention", "value": [{ "name": "RETENTION_UNKNOWN", "number": 0 }, { "name": "RETENTION_RUNTIME", "number": 1 }, { "name": "RETENTION_SOURCE", "number": 2 }] }, { "name": "OptionTargetType", "value": [{ "name": "TARGET_TYPE_UNKNOWN", "number": 0 }, { "name": "TARGET_TYPE_FILE", "number": 1 }, { "name": "TARGET_TYPE_EXTENSION_RANGE", "number": 2 }, { "name": "TARGET_TYPE_MESSAGE", "number": 3 }, { "name": "TARGET_TYPE_FIELD", "number": 4 }, { "name": "TARGET_TYPE_ONEOF", "number": 5 }, { "name": "TARGET_TYPE_ENUM", "number": 6 }, { "name": "TARGET_TYPE_ENUM_ENTRY", "number": 7 }, { "name": "TARGET_TYPE_SERVICE", "number": 8 }, { "name": "TARGET_TYPE_METHOD", "number": 9 }] }], "extensionRange": [{ "start": 990, "end": 999 }, { "start": 1e3, "end": 536870912 }] }, { "name": "OneofOptions", "field": [{ "name": "features", "number": 1, "type": 11, "label": 1, "typeName": ".google.protobuf.FeatureSet" }, { "name": "uninterpreted_option", "number": 999, "type": 11, "label": 3, "typeName": ".google.protobuf.UninterpretedOption" }], "extensionRange": [{ "start": 990, "end": 999 }, { "start": 1e3, "end": 536870912 }] }, { "name": "EnumOptions", "field": [{ "name": "allow_alias", "number": 2, "type": 8, "label": 1 }, { "name": "deprecated", "number": 3, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "deprecated_legacy_json_field_conflicts", "number": 6, "type": 8, "label": 1, "options": { "deprecated": true } }, { "name": "features", "number": 7, "type": 11, "label": 1, "typeName": ".google.protobuf.FeatureSet" }, { "name": "uninterpreted_option", "number": 999, "type": 11, "label": 3, "typeName": ".google.protobuf.UninterpretedOption" }], "extensionRange": [{ "start": 990, "end": 999 }, { "start": 1e3, "end": 536870912 }] }, { "name": "EnumValueOptions", "field": [{ "name": "deprecated", "number": 1, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "features", "number": 2, "type": 11, "label": 1, "typeName": ".google.protobuf.FeatureSet" }, { "name": "debug_redact", "number": 3, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "feature_support", "number": 4, "type": 11, "label": 1, "typeName": ".google.protobuf.FieldOptions.FeatureSupport" }, { "name": "uninterpreted_option", "number": 999, "type": 11, "label": 3, "typeName": ".google.protobuf.UninterpretedOption" }], "extensionRange": [{ "start": 990, "end": 999 }, { "start": 1e3, "end": 536870912 }] }, { "name": "ServiceOptions", "field": [{ "name": "features", "number": 34, "type": 11, "label": 1, "typeName": ".google.protobuf.FeatureSet" }, { "name": "deprecated", "number": 33, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "uninterpreted_option", "number": 999, "type": 11, "label": 3, "typeName": ".google.protobuf.UninterpretedOption" }], "extensionRange": [{ "start": 990, "end": 999 }, { "start": 1e3, "end": 536870912 }] }, { "name": "MethodOptions", "field": [{ "name": "deprecated", "number": 33, "type": 8, "label": 1, "defaultValue": "false" }, { "name": "idempotency_level", "number": 34, "type": 14, "label": 1, "typeName": ".google.protobuf.MethodOptions.IdempotencyLevel", "defaultValue": "IDEMPOTENCY_UNKNOWN" }, { "name": "features", "number": 35, "type": 11, "label": 1, "typeName": ".google.protobuf.FeatureSet" }, { "name": "uninterpreted_option", "number": 999, "type": 11, "label": 3, "typeName": ".google.protobuf.UninterpretedOption" }], "enumType": [{ "name": "IdempotencyLevel", "value": [{ "name": "IDEMPOTENCY_UNKNOWN", "number": 0 }, { "name": "NO_SIDE_EFFECTS", "number": 1 }, { "name": "IDEMPOTENT", "number": 2 }] }], "extensionRange": [{ "start": 990, "end": 999 }, { "start": 1e3, "end": 536870912 }] }, { "name": "UninterpretedOption", "field": [{ "name": "name", "number": 2, "type": 11, "label": 3, "typeName": ".google.protobuf.UninterpretedOption.NamePart" }, { "name": "identifier_value", "number": 3, "type": 9, "label": 1 }, { "name": "positive_int_value", "number": 4, "type": 4, "label": 1 }, { "name": "negative_int_value", "number": 5, "type": 3, "label": 1 }, { "name": "double_value", "number": 6, "type": 1, "label": 1 }, { "name": "string_value", "number": 7, "type": 12, "label": 1 }, { "name": "aggregate_value", "number": 8, "type": 9, "label": 1 }], "nestedType": [{ "name": "NamePart", "field": [{ "name": "name_part", "number": 1, "type": 9, "label": 2 }, { "name": "is_extension", "number": 2, "type": 8, "label": 2 }] }] }, { "name": "FeatureSet", "field": [{ "name": "field_presence", "number": 1, "type": 14, "label": 1, "typeName": ".google.protobuf.FeatureSet.FieldPresence", "options": { "retention": 1, "targets": [4, 1], "editionDefaults": [{ "value": "EXPLICIT", "edition": 900 }, { "value": "IMPLICIT", "edition": 999 }, { "value": "EXPLICIT", "edition": 1e3 }] } }, { "name": "enum_type", "number": 2, "type": 14, "label": 1, "typeName": ".google.protobuf.FeatureSet.EnumType", "options": { "retention": 1, "targets": [6, 1], "editionDefaults": [{ "value": "CLOSED", "edition": 900 }, { "value": "OPEN", "edition": 999 }] } }, { "name": "repeated_field_encoding", "number": 3, "type": 14, "label": 1, "typeName": ".google.protobuf.FeatureSet.RepeatedFieldEncoding", "options": { "retention": 1, "targets": [4, 1], "editionDefaults": [{ "value": "EXPANDED", "edition": 900 }, { "value": "PACKED", "edition": 999 }] } }, { "name": "utf8_validation", "number": 4, "type": 14, "label": 1, "typeName": ".google.protobuf.FeatureSet.Utf8Validation", "options": { "retention": 1, "targets": [4, 1], "editionDefaults": [{ "value": "NONE", "edition": 900 }, { "value": "VERIFY", "edition": 999 }] } }, { "name": "message_encoding", "number": 5, "type": 14, "label": 1, "typeName": ".google.protobuf.FeatureSet.MessageEncoding", "options": { "retention": 1, "targets": [4, 1], "editionDefaults": [{ "value": "LENGTH_PREFIXED", "edition": 900 }] } }, { "name": "json_format", "number": 6, "type": 14, "label": 1, "typeName": ".google.protobuf.FeatureSet.JsonFormat", "options": { "retention": 1, "targets": [3, 6, 1], "editionDefaults": [{ "value": "LEGACY_BEST_EFFORT", "edition": 900 }, { "value": "ALLOW", "edition": 999 }] } }, { "name": "enforce_naming_style", "number": 7, "type": 14, "label": 1, "typeName": ".google.protobuf.FeatureSet.EnforceNamingStyle", "options": { "retention": 2, "targets": [1, 2, 3, 4, 5, 6, 7, 8, 9], "editionDefaults": [{ "value": "STYLE_LEGACY", "edition": 900 }, { "value": "STYLE2024", "edition": 1001 }, { "value": "STYLE2026", "edition": 1002 }] } }, { "name": "default_symbol_visibility", "number": 8, "type": 14, "label": 1, "typeName": ".google.protobuf.FeatureSet.VisibilityFeature.DefaultSymbolVisibility", "options": { "retention": 2, "targets": [1], "editionDefaults": [{ "value": "EXPORT_ALL", "edition": 900 }, { "value": "EXPORT_TOP_LEVEL", "edition": 1001 }, { "value": "STRICT", "edition": 1002 }] } }, { "name": "enforce_proto_limits", "number": 9, "type": 14, "label": 1, "typeName": ".google.protobuf.FeatureSet.ProtoLimitsFeature.EnforceProtoLimits", "options": { "retention": 2, "targets": [6, 3, 4, 5], "editionDefaults": [{ "value": "LEGACY_NO_EXPLICIT_LIMITS", "edition": 900 }, { "value": "PROTO_LIMITS2026", "edition": 1002 }] } }], "nestedType": [{ "name": "VisibilityFeature", "enumType": [{ "name": "DefaultSymbolVisibility", "value": [{ "name": "DEFAULT_SYMBOL_VISIBILITY_UNKNOWN", "number": 0 }, { "name": "EXPORT_ALL", "number": 1 }, { "name": "EXPORT_TOP_LEVEL", "number": 2 }, { "name": "LOCAL_ALL", "number": 3 }, { "name": "STRICT", "number": 4 }] }] }, { "name": "ProtoLimitsFeature", "enumType": [{ "name": "EnforceProtoLimits", "value": [{ "name": "PROTO_LIMITS_UNKNOWN", "number": 0 }, { "name": "LEGACY_NO_EXPLICIT_LIMITS", "number": 1 }, { "name": "PROTO_LIMITS2026", "number": 2 }] }] }], "enumType": [{ "name": "FieldPresence", "value": [{ "name": "FIELD_PRESENCE_UNKNOWN", "number": 0 }, { "name": "EXPLICIT", "number": 1 }, { "name": "IMPLICIT", "number": 2 }, { "name": "LEGACY_REQUIRED", "number": 3 }] }, { "name": "EnumType", "value": [{ "name": "ENUM_TYPE_UNKNOWN", "number": 0 }, { "name": "OPEN", "number": 1 }, { "name": "CLOSED", "number": 2 }] }, { "name": "RepeatedFieldEncoding", "value": [{ "name": "REPEATED_FIELD_ENCODING_UNKNOWN", "number": 0 }, { "name": "PACKED", "number": 1 }, { "name": "EXPANDED", "number": 2 }] }, { "name": "Utf8Validation", "value": [{ "name": "UTF8_VALIDATION_UNKNOWN", "number": 0 }, { "name": "VERIFY", "number": 2 }, { "name": "NONE", "number": 3 }] }, { "name": "MessageEncoding", "value": [{ "name": "MESSAGE_ENCODING_UNKNOWN", "number": 0 }, { "name": "LENGTH_PREFIXED", "number": 1 }, { "name": "DELIMITED", "number": 2 }] }, { "name": "JsonFormat", "value": [{ "name": "JSON_FORMAT_UNKNOWN", "number": 0 }, { "name": "ALLOW", "number": 1 }, { "name": "LEGACY_BEST_EFFORT", "number": 2 }] }, { "name": "EnforceNamingStyle", "value": [{ "name": "ENFORCE_NAMING_STYLE_UNKNOWN", "number": 0 }, { "name": "STYLE2024", "number": 1 }, { "name": "STYLE_LEGACY", "number": 2 }, { "name": "STYLE2026", "number": 3 }] }], "extensionRange": [{ "start": 1e3, "end": 9995 }, { "start": 9995, "end": 1e4 }, { "start": 1e4, "end": 10001 }] }, { "name": "FeatureSetDefaults", "field": [{ "name": "defaults", "number": 1, "type": 11, "label": 3, "typeName": ".google.protobuf.FeatureSetDefaults.FeatureSetEditionDefault" }, { "name": "minimum_edition", "number": 4, "type": 14, "label": 1, "typeName": ".google.protobuf.Edition" }, { "name": "maximum_edition", "number": 5, "type": 14, "label": 1, "typeName": ".google.protobuf.Edition" }], "nestedType": [{ "name": "FeatureSetEditionDefault", "field": [{ "name": "edition", "number": 3, "type": 14, "label": 1, "typeName": ".google.protobuf.Edition" }, { "name": "overridable_features", "number": 4, "type": 11, "label": 1, "typeName": ".google.protobuf.FeatureSet" }, { "name": "fixed_features", "number": 5, "type": 11, "label": 1, "typeName": ".google.protobuf.FeatureSet" }] }] }, { "name": "SourceCodeInfo", "field": [{ "name": "location", "number": 1, "type": 11, "label": 3, "typeName": ".google.protobuf.SourceCodeInfo.Location" }], "nestedType": [{ "name": "Location", "field": [{ "name": "path", "number": 1, "type": 5, "label": 3, "options": { "packed": true } }, { "name": "span", "number": 2, "type": 5, "label": 3, "options": { "packed": true } }, { "name": "leading_comments", "number": 3, "type": 9, "label": 1 }, { "name": "trailing_comments", "number": 4, "type": 9, "label": 1 }, { "name": "leading_detached_comments", "number": 6, "type": 9, "label": 3 }] }], "extensionRange": [{ "start": 536e6, "end": 536000001 }] }, { "name": "GeneratedCodeInfo", "field": [{ "name": "annotation", "number": 1, "type": 11, "label": 3, "typeName": ".google.protobuf.GeneratedCodeInfo.Annotation" }], "nestedType": [{ "name": "Annotation", "field": [{ "name": "path", "number": 1, "type": 5, "label": 3, "options": { "packed": true } }, { "name": "source_file", "number": 2, "type": 9, "label": 1 }, { "name": "begin", "number": 3, "type": 5, "label": 1 }, { "name": "end", "number": 4, "type": 5, "label": 1 }, { "name": "semantic", "number": 5, "type": 14, "label": 1, "typeName": ".google.protobuf.GeneratedCodeInfo.Annotation.Semantic" }], "enumType": [{ "name": "Semantic", "value": [{ "name": "NONE", "number": 0 }, { "name": "SET", "number": 1 }, { "name": "ALIAS", "number": 2 }] }] }] }], "enumType": [{ "name": "Edition", "value": [{ "name": "EDITION_UNKNOWN", "number": 0 }, { "name": "EDITION_LEGACY", "number": 900 }, { "name": "EDITION_PROTO2", "number": 998 }, { "name": "EDITION_PROTO3", "number": 999 }, { "name": "EDITION_2023", "number": 1e3 }, { "name": "EDITION_2024", "number": 1001 }, { "name": "EDITION_2026", "number": 1002 }, { "name": "EDITION_UNSTABLE", "number": 9999 }, { "name": "EDITION_1_TEST_ONLY", "number": 1 }, { "name": "EDITION_2_TEST_ONLY", "number": 2 }, { "name": "EDITION_99997_TEST_ONLY", "number": 99997 }, { "name": "EDITION_99998_TEST_ONLY", "number": 99998 }, { "name": "EDITION_99999_TEST_ONLY", "number": 99999 }, { "name": "EDITION_MAX", "number": 2147483647 }] }, { "name": "SymbolVisibility", "value": [{ "name": "VISIBILITY_UNSET", "number": 0 }, { "name": "VISIBILITY_LOCAL", "number": 1 }, { "name": "VISIBILITY_EXPORT", "number": 2 }] }] });
var FileDescriptorProtoSchema = /* @__PURE__ */ messageDesc(file_google_protobuf_descriptor, 1);
var ExtensionRangeOptions_VerificationState;
(function(ExtensionRangeOptions_VerificationState2) {
  ExtensionRangeOptions_VerificationState2[ExtensionRangeOptions_VerificationState2["DECLARATION"] = 0] = "DECLARATION";
  ExtensionRangeOptions_VerificationState2[ExtensionRangeOptions_VerificationState2["UNVERIFIED"] = 1] = "UNVERIFIED";
})(ExtensionRangeOptions_VerificationState || (ExtensionRangeOptions_VerificationState = {}));
var FieldDescriptorProto_Type;
(function(FieldDescriptorProto_Type2) {
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["DOUBLE"] = 1] = "DOUBLE";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["FLOAT"] = 2] = "FLOAT";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["INT64"] = 3] = "INT64";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["UINT64"] = 4] = "UINT64";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["INT32"] = 5] = "INT32";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["FIXED64"] = 6] = "FIXED64";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["FIXED32"] = 7] = "FIXED32";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["BOOL"] = 8] = "BOOL";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["STRING"] = 9] = "STRING";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["GROUP"] = 10] = "GROUP";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["MESSAGE"] = 11] = "MESSAGE";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["BYTES"] = 12] = "BYTES";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["UINT32"] = 13] = "UINT32";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["ENUM"] = 14] = "ENUM";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["SFIXED32"] = 15] = "SFIXED32";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["SFIXED64"] = 16] = "SFIXED64";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["SINT32"] = 17] = "SINT32";
  FieldDescriptorProto_Type2[FieldDescriptorProto_Type2["SINT64"] = 18] = "SINT64";
})(FieldDescriptorProto_Type || (FieldDescriptorProto_Type = {}));
var FieldDescriptorProto_Label;
(function(FieldDescriptorProto_Label2) {
  FieldDescriptorProto_Label2[FieldDescriptorProto_Label2["OPTIONAL"] = 1] = "OPTIONAL";
  FieldDescriptorProto_Label2[FieldDescriptorProto_Label2["REPEATED"] = 3] = "REPEATED";
  FieldDescriptorProto_Label2[FieldDescriptorProto_Label2["REQUIRED"] = 2] = "REQUIRED";
})(FieldDescriptorProto_Label || (FieldDescriptorProto_Label = {}));
var FileOptions_OptimizeMode;
(function(FileOptions_OptimizeMode2) {
  FileOptions_OptimizeMode2[FileOptions_OptimizeMode2["SPEED"] = 1] = "SPEED";
  FileOptions_OptimizeMode2[FileOptions_OptimizeMode2["CODE_SIZE"] = 2] = "CODE_SIZE";
  FileOptions_OptimizeMode2[FileOptions_OptimizeMode2["LITE_RUNTIME"] = 3] = "LITE_RUNTIME";
})(FileOptions_OptimizeMode || (FileOptions_OptimizeMode = {}));
var FieldOptions_CType;
(function(FieldOptions_CType2) {
  FieldOptions_CType2[FieldOptions_CType2["STRING"] = 0] = "STRING";
  FieldOptions_CType2[FieldOptions_CType2["CORD"] = 1] = "CORD";
  FieldOptions_CType2[FieldOptions_CType2["STRING_PIECE"] = 2] = "STRING_PIECE";
})(FieldOptions_CType || (FieldOptions_CType = {}));
var FieldOptions_JSType;
(function(FieldOptions_JSType2) {
  FieldOptions_JSType2[FieldOptions_JSType2["JS_NORMAL"] = 0] = "JS_NORMAL";
  FieldOptions_JSType2[FieldOptions_JSType2["JS_STRING"] = 1] = "JS_STRING";
  FieldOptions_JSType2[FieldOptions_JSType2["JS_NUMBER"] = 2] = "JS_NUMBER";
})(FieldOptions_JSType || (FieldOptions_JSType = {}));
var FieldOptions_OptionRetention;
(function(FieldOptions_OptionRetention2) {
  FieldOptions_OptionRetention2[FieldOptions_OptionRetention2["RETENTION_UNKNOWN"] = 0] = "RETENTION_UNKNOWN";
  FieldOptions_OptionRetention2[FieldOptions_OptionRetention2["RETENTION_RUNTIME"] = 1] = "RETENTION_RUNTIME";
  FieldOptions_OptionRetention2[FieldOptions_OptionRetention2["RETENTION_SOURCE"] = 2] = "RETENTION_SOURCE";
})(FieldOptions_OptionRetention || (FieldOptions_OptionRetention = {}));
var FieldOptions_OptionTargetType;
(function(FieldOptions_OptionTargetType2) {
  FieldOptions_OptionTargetType2[FieldOptions_OptionTargetType2["TARGET_TYPE_UNKNOWN"] = 0] = "TARGET_TYPE_UNKNOWN";
  FieldOptions_OptionTargetType2[FieldOptions_OptionTargetType2["TARGET_TYPE_FILE"] = 1] = "TARGET_TYPE_FILE";
  FieldOptions_OptionTargetType2[FieldOptions_OptionTargetType2["TARGET_TYPE_EXTENSION_RANGE"] = 2] = "TARGET_TYPE_EXTENSION_RANGE";
  FieldOptions_OptionTargetType2[FieldOptions_OptionTargetType2["TARGET_TYPE_MESSAGE"] = 3] = "TARGET_TYPE_MESSAGE";
  FieldOptions_OptionTargetType2[FieldOptions_OptionTargetType2["TARGET_TYPE_FIELD"] = 4] = "TARGET_TYPE_FIELD";
  FieldOptions_OptionTargetType2[FieldOptions_OptionTargetType2["TARGET_TYPE_ONEOF"] = 5] = "TARGET_TYPE_ONEOF";
  FieldOptions_OptionTargetType2[FieldOptions_OptionTargetType2["TARGET_TYPE_ENUM"] = 6] = "TARGET_TYPE_ENUM";
  FieldOptions_OptionTargetType2[FieldOptions_OptionTargetType2["TARGET_TYPE_ENUM_ENTRY"] = 7] = "TARGET_TYPE_ENUM_ENTRY";
  FieldOptions_OptionTargetType2[FieldOptions_OptionTargetType2["TARGET_TYPE_SERVICE"] = 8] = "TARGET_TYPE_SERVICE";
  FieldOptions_OptionTargetType2[FieldOptions_OptionTargetType2["TARGET_TYPE_METHOD"] = 9] = "TARGET_TYPE_METHOD";
})(FieldOptions_OptionTargetType || (FieldOptions_OptionTargetType = {}));
var MethodOptions_IdempotencyLevel;
(function(MethodOptions_IdempotencyLevel2) {
  MethodOptions_IdempotencyLevel2[MethodOptions_IdempotencyLevel2["IDEMPOTENCY_UNKNOWN"] = 0] = "IDEMPOTENCY_UNKNOWN";
  MethodOptions_IdempotencyLevel2[MethodOptions_IdempotencyLevel2["NO_SIDE_EFFECTS"] = 1] = "NO_SIDE_EFFECTS";
  MethodOptions_IdempotencyLevel2[MethodOptions_IdempotencyLevel2["IDEMPOTENT"] = 2] = "IDEMPOTENT";
})(MethodOptions_IdempotencyLevel || (MethodOptions_IdempotencyLevel = {}));
var FeatureSet_VisibilityFeature_DefaultSymbolVisibility;
(function(FeatureSet_VisibilityFeature_DefaultSymbolVisibility2) {
  FeatureSet_VisibilityFeature_DefaultSymbolVisibility2[FeatureSet_VisibilityFeature_DefaultSymbolVisibility2["DEFAULT_SYMBOL_VISIBILITY_UNKNOWN"] = 0] = "DEFAULT_SYMBOL_VISIBILITY_UNKNOWN";
  FeatureSet_VisibilityFeature_DefaultSymbolVisibility2[FeatureSet_VisibilityFeature_DefaultSymbolVisibility2["EXPORT_ALL"] = 1] = "EXPORT_ALL";
  FeatureSet_VisibilityFeature_DefaultSymbolVisibility2[FeatureSet_VisibilityFeature_DefaultSymbolVisibility2["EXPORT_TOP_LEVEL"] = 2] = "EXPORT_TOP_LEVEL";
  FeatureSet_VisibilityFeature_DefaultSymbolVisibility2[FeatureSet_VisibilityFeature_DefaultSymbolVisibility2["LOCAL_ALL"] = 3] = "LOCAL_ALL";
  FeatureSet_VisibilityFeature_DefaultSymbolVisibility2[FeatureSet_VisibilityFeature_DefaultSymbolVisibility2["STRICT"] = 4] = "STRICT";
})(FeatureSet_VisibilityFeature_DefaultSymbolVisibility || (FeatureSet_VisibilityFeature_DefaultSymbolVisibility = {}));
var FeatureSet_ProtoLimitsFeature_EnforceProtoLimits;
(function(FeatureSet_ProtoLimitsFeature_EnforceProtoLimits2) {
  FeatureSet_ProtoLimitsFeature_EnforceProtoLimits2[FeatureSet_ProtoLimitsFeature_EnforceProtoLimits2["PROTO_LIMITS_UNKNOWN"] = 0] = "PROTO_LIMITS_UNKNOWN";
  FeatureSet_ProtoLimitsFeature_EnforceProtoLimits2[FeatureSet_ProtoLimitsFeature_EnforceProtoLimits2["LEGACY_NO_EXPLICIT_LIMITS"] = 1] = "LEGACY_NO_EXPLICIT_LIMITS";
  FeatureSet_ProtoLimitsFeature_EnforceProtoLimits2[FeatureSet_ProtoLimitsFeature_EnforceProtoLimits2["PROTO_LIMITS2026"] = 2] = "PROTO_LIMITS2026";
})(FeatureSet_ProtoLimitsFeature_EnforceProtoLimits || (FeatureSet_ProtoLimitsFeature_EnforceProtoLimits = {}));
var FeatureSet_FieldPresence;
(function(FeatureSet_FieldPresence2) {
  FeatureSet_FieldPresence2[FeatureSet_FieldPresence2["FIELD_PRESENCE_UNKNOWN"] = 0] = "FIELD_PRESENCE_UNKNOWN";
  FeatureSet_FieldPresence2[FeatureSet_FieldPresence2["EXPLICIT"] = 1] = "EXPLICIT";
  FeatureSet_FieldPresence2[FeatureSet_FieldPresence2["IMPLICIT"] = 2] = "IMPLICIT";
  FeatureSet_FieldPresence2[FeatureSet_FieldPresence2["LEGACY_REQUIRED"] = 3] = "LEGACY_REQUIRED";
})(FeatureSet_FieldPresence || (FeatureSet_FieldPresence = {}));
var FeatureSet_EnumType;
(function(FeatureSet_EnumType2) {
  FeatureSet_EnumType2[FeatureSet_EnumType2["ENUM_TYPE_UNKNOWN"] = 0] = "ENUM_TYPE_UNKNOWN";
  FeatureSet_EnumType2[FeatureSet_EnumType2["OPEN"] = 1] = "OPEN";
  FeatureSet_EnumType2[FeatureSet_EnumType2["CLOSED"] = 2] = "CLOSED";
})(FeatureSet_EnumType || (FeatureSet_EnumType = {}));
var FeatureSet_RepeatedFieldEncoding;
(function(FeatureSet_RepeatedFieldEncoding2) {
  FeatureSet_RepeatedFieldEncoding2[FeatureSet_RepeatedFieldEncoding2["REPEATED_FIELD_ENCODING_UNKNOWN"] = 0] = "REPEATED_FIELD_ENCODING_UNKNOWN";
  FeatureSet_RepeatedFieldEncoding2[FeatureSet_RepeatedFieldEncoding2["PACKED"] = 1] = "PACKED";
  FeatureSet_RepeatedFieldEncoding2[FeatureSet_RepeatedFieldEncoding2["EXPANDED"] = 2] = "EXPANDED";
})(FeatureSet_RepeatedFieldEncoding || (FeatureSet_RepeatedFieldEncoding = {}));
var FeatureSet_Utf8Validation;
(function(FeatureSet_Utf8Validation2) {
  FeatureSet_Utf8Validation2[FeatureSet_Utf8Validation2["UTF8_VALIDATION_UNKNOWN"] = 0] = "UTF8_VALIDATION_UNKNOWN";
  FeatureSet_Utf8Validation2[FeatureSet_Utf8Validation2["VERIFY"] = 2] = "VERIFY";
  FeatureSet_Utf8Validation2[FeatureSet_Utf8Validation2["NONE"] = 3] = "NONE";
})(FeatureSet_Utf8Validation || (FeatureSet_Utf8Validation = {}));
var FeatureSet_MessageEncoding;
(function(FeatureSet_MessageEncoding2) {
  FeatureSet_MessageEncoding2[FeatureSet_MessageEncoding2["MESSAGE_ENCODING_UNKNOWN"] = 0] = "MESSAGE_ENCODING_UNKNOWN";
  FeatureSet_MessageEncoding2[FeatureSet_MessageEncoding2["LENGTH_PREFIXED"] = 1] = "LENGTH_PREFIXED";
  FeatureSet_MessageEncoding2[FeatureSet_MessageEncoding2["DELIMITED"] = 2] = "DELIMITED";
})(FeatureSet_MessageEncoding || (FeatureSet_MessageEncoding = {}));
var FeatureSet_JsonFormat;
(function(FeatureSet_JsonFormat2) {
  FeatureSet_JsonFormat2[FeatureSet_JsonFormat2["JSON_FORMAT_UNKNOWN"] = 0] = "JSON_FORMAT_UNKNOWN";
  FeatureSet_JsonFormat2[FeatureSet_JsonFormat2["ALLOW"] = 1] = "ALLOW";
  FeatureSet_JsonFormat2[FeatureSet_JsonFormat2["LEGACY_BEST_EFFORT"] = 2] = "LEGACY_BEST_EFFORT";
})(FeatureSet_JsonFormat || (FeatureSet_JsonFormat = {}));
var FeatureSet_EnforceNamingStyle;
(function(FeatureSet_EnforceNamingStyle2) {
  FeatureSet_EnforceNamingStyle2[FeatureSet_EnforceNamingStyle2["ENFORCE_NAMING_STYLE_UNKNOWN"] = 0] = "ENFORCE_NAMING_STYLE_UNKNOWN";
  FeatureSet_EnforceNamingStyle2[FeatureSet_EnforceNamingStyle2["STYLE2024"] = 1] = "STYLE2024";
  FeatureSet_EnforceNamingStyle2[FeatureSet_EnforceNamingStyle2["STYLE_LEGACY"] = 2] = "STYLE_LEGACY";
  FeatureSet_EnforceNamingStyle2[FeatureSet_EnforceNamingStyle2["STYLE2026"] = 3] = "STYLE2026";
})(FeatureSet_EnforceNamingStyle || (FeatureSet_EnforceNamingStyle = {}));
var GeneratedCodeInfo_Annotation_Semantic;
(function(GeneratedCodeInfo_Annotation_Semantic2) {
  GeneratedCodeInfo_Annotation_Semantic2[GeneratedCodeInfo_Annotation_Semantic2["NONE"] = 0] = "NONE";
  GeneratedCodeInfo_Annotation_Semantic2[GeneratedCodeInfo_Annotation_Semantic2["SET"] = 1] = "SET";
  GeneratedCodeInfo_Annotation_Semantic2[GeneratedCodeInfo_Annotation_Semantic2["ALIAS"] = 2] = "ALIAS";
})(GeneratedCodeInfo_Annotation_Semantic || (GeneratedCodeInfo_Annotation_Semantic = {}));
var Edition;
(function(Edition2) {
  Edition2[Edition2["EDITION_UNKNOWN"] = 0] = "EDITION_UNKNOWN";
  Edition2[Edition2["EDITION_LEGACY"] = 900] = "EDITION_LEGACY";
  Edition2[Edition2["EDITION_PROTO2"] = 998] = "EDITION_PROTO2";
  Edition2[Edition2["EDITION_PROTO3"] = 999] = "EDITION_PROTO3";
  Edition2[Edition2["EDITION_2023"] = 1e3] = "EDITION_2023";
  Edition2[Edition2["EDITION_2024"] = 1001] = "EDITION_2024";
  Edition2[Edition2["EDITION_2026"] = 1002] = "EDITION_2026";
  Edition2[Edition2["EDITION_UNSTABLE"] = 9999] = "EDITION_UNSTABLE";
  Edition2[Edition2["EDITION_1_TEST_ONLY"] = 1] = "EDITION_1_TEST_ONLY";
  Edition2[Edition2["EDITION_2_TEST_ONLY"] = 2] = "EDITION_2_TEST_ONLY";
  Edition2[Edition2["EDITION_99997_TEST_ONLY"] = 99997] = "EDITION_99997_TEST_ONLY";
  Edition2[Edition2["EDITION_99998_TEST_ONLY"] = 99998] = "EDITION_99998_TEST_ONLY";
  Edition2[Edition2["EDITION_99999_TEST_ONLY"] = 99999] = "EDITION_99999_TEST_ONLY";
  Edition2[Edition2["EDITION_MAX"] = 2147483647] = "EDITION_MAX";
})(Edition || (Edition = {}));
var SymbolVisibility;
(function(SymbolVisibility2) {
  SymbolVisibility2[SymbolVisibility2["VISIBILITY_UNSET"] = 0] = "VISIBILITY_UNSET";
  SymbolVisibility2[SymbolVisibility2["VISIBILITY_LOCAL"] = 1] = "VISIBILITY_LOCAL";
  SymbolVisibility2[SymbolVisibility2["VISIBILITY_EXPORT"] = 2] = "VISIBILITY_EXPORT";
})(SymbolVisibility || (SymbolVisibility = {}));

// node_modules/@bufbuild/protobuf/dist/esm/from-binary.js
function makeReadContext(options) {
  return Object.assign(Object.assign({ readUnknownFields: true, recursionLimit: 100 }, options), { depth: 0 });
}
function fromBinary(schema, bytes, options) {
  const message = create(schema);
  compiledReader(schema).read(message, new BinaryReader(bytes), makeReadContext(options), bytes.byteLength);
  return message;
}
var compiledReaders = /* @__PURE__ */ new WeakMap();
function compiledReader(desc) {
  let compiled = compiledReaders.get(desc);
  if (compiled === void 0) {
    compiled = compileMessage(desc);
  }
  return compiled;
}
function compileMessage(desc) {
  const descString = String(desc);
  const fieldReaders = /* @__PURE__ */ new Map();
  const compiled = {
    read: compileMessageReader(descString, fieldReaders),
    readGroup: compileGroupReader(descString, fieldReaders)
  };
  compiledReaders.set(desc, compiled);
  for (const field of desc.fields) {
    fieldReaders.set(field.number, compileFieldReader(field));
  }
  return compiled;
}
function compileMessageReader(descString, fieldReaders) {
  return (message, reader, ctx, length) => {
    var _a;
    if (++ctx.depth > ctx.recursionLimit) {
      throw new Error(`cannot decode ${descString} from binary: maximum recursion depth of ${ctx.recursionLimit} reached`);
    }
    const end = reader.pos + length;
    const unknownFields = (_a = message.$unknown) !== null && _a !== void 0 ? _a : [];
    while (reader.pos < end) {
      const [fieldNo, wireType] = reader.tag();
      const fieldReader = fieldReaders.get(fieldNo);
      if (fieldReader === void 0) {
        const data = reader.skip(wireType, fieldNo, ctx.recursionLimit - ctx.depth);
        if (ctx.readUnknownFields) {
          unknownFields.push({ no: fieldNo, wireType, data });
        }
        continue;
      }
      fieldReader(message, reader, ctx, wireType);
    }
    if (unknownFields.length > 0) {
      message.$unknown = unknownFields;
    }
    ctx.depth--;
  };
}
function compileGroupReader(descString, fieldReaders) {
  return (message, reader, ctx, fieldNo) => {
    var _a;
    if (++ctx.depth > ctx.recursionLimit) {
      throw new Error(`cannot decode ${descString} from binary: maximum recursion depth of ${ctx.recursionLimit} reached`);
    }
    let recordFieldNo;
    let wireType;
    const unknownFields = (_a = message.$unknown) !== null && _a !== void 0 ? _a : [];
    while (reader.pos < reader.len) {
      [recordFieldNo, wireType] = reader.tag();
      if (wireType == WireType.EndGroup) {
        break;
      }
      const fieldReader = fieldReaders.get(recordFieldNo);
      if (fieldReader === void 0) {
        const data = reader.skip(wireType, recordFieldNo, ctx.recursionLimit - ctx.depth);
        if (ctx.readUnknownFields) {
          unknownFields.push({ no: recordFieldNo, wireType, data });
        }
        continue;
      }
      fieldReader(message, reader, ctx, wireType);
    }
    if (wireType != WireType.EndGroup || recordFieldNo !== fieldNo) {
      throw new Error("invalid end group tag");
    }
    if (unknownFields.length > 0) {
      message.$unknown = unknownFields;
    }
    ctx.depth--;
  };
}
function compileFieldReader(field) {
  switch (field.fieldKind) {
    case "scalar":
      return compileScalarFieldReader(field);
    case "enum":
      return compileEnumFieldReader(field);
    case "message":
      return compileMessageFieldReader(field);
    case "list":
      return compileListFieldReader(field);
    case "map":
      return compileMapFieldReader(field);
  }
}
function compileScalarFieldReader(field) {
  const readScalar = compileScalarReader(field.scalar, field.utf8Validation, field.longAsString);
  const localName = field.localName;
  if (field.oneof) {
    const oneofLocalName = field.oneof.localName;
    return (message, reader) => {
      message[oneofLocalName] = {
        case: localName,
        value: readScalar(reader)
      };
    };
  }
  return (message, reader) => {
    message[localName] = readScalar(reader);
  };
}
function compileEnumFieldReader(field) {
  var _a;
  const localName = field.localName;
  const oneofLocalName = (_a = field.oneof) === null || _a === void 0 ? void 0 : _a.localName;
  if (field.enum.open) {
    if (oneofLocalName !== void 0) {
      return (message, reader) => {
        message[oneofLocalName] = { case: localName, value: reader.int32() };
      };
    }
    return (message, reader) => {
      message[localName] = reader.int32();
    };
  }
  const values = field.enum.values;
  const fieldNo = field.number;
  return (message, reader, ctx, wireType) => {
    var _a2;
    const val = reader.int32();
    if (values.some((v) => v.number === val)) {
      if (oneofLocalName !== void 0) {
        message[oneofLocalName] = { case: localName, value: val };
      } else {
        message[localName] = val;
      }
    } else if (ctx.readUnknownFields) {
      const bytes = [];
      varint32write(val, bytes);
      const unknownFields = (_a2 = message.$unknown) !== null && _a2 !== void 0 ? _a2 : [];
      unknownFields.push({
        no: fieldNo,
        wireType,
        data: new Uint8Array(bytes)
      });
      message.$unknown = unknownFields;
    }
  };
}
function compileMessageFieldReader(field) {
  const localName = field.localName;
  const { toMessage, toLocal } = localMessageMapper(field);
  const readChild = compileChildReader(field);
  if (field.oneof) {
    const oneofLocalName = field.oneof.localName;
    return (message, reader, ctx) => {
      const oneof = message[oneofLocalName];
      const child = toMessage(oneof.case === localName ? oneof.value : void 0);
      readChild(child, reader, ctx);
      message[oneofLocalName] = { case: localName, value: toLocal(child) };
    };
  }
  return (message, reader, ctx) => {
    const child = toMessage(message[localName]);
    readChild(child, reader, ctx);
    message[localName] = toLocal(child);
  };
}
function compileChildReader(field) {
  const compiledChild = compiledReader(field.message);
  if (field.delimitedEncoding) {
    const fieldNo = field.number;
    return (child, reader, ctx) => compiledChild.readGroup(child, reader, ctx, fieldNo);
  }
  return (child, reader, ctx) => compiledChild.read(child, reader, ctx, reader.uint32());
}
function compileListFieldReader(field) {
  const localName = field.localName;
  if (field.listKind == "message") {
    const { toMessage, toLocal } = localMessageMapper(field);
    const readChild = compileChildReader(field);
    return (message, reader, ctx) => {
      const child = toMessage(void 0);
      readChild(child, reader, ctx);
      message[localName].push(toLocal(child));
    };
  }
  const scalarType = field.listKind == "enum" ? ScalarType.INT32 : field.scalar;
  const longAsString = field.listKind == "scalar" ? field.longAsString : false;
  const readScalar = compileScalarReader(scalarType, field.utf8Validation, longAsString);
  const packedPossible = scalarType != ScalarType.STRING && scalarType != ScalarType.BYTES;
  return (message, reader, ctx, wireType) => {
    const items = message[localName];
    if (wireType == WireType.LengthDelimited && packedPossible) {
      const end = reader.uint32() + reader.pos;
      while (reader.pos < end) {
        items.push(readScalar(reader));
      }
    } else {
      items.push(readScalar(reader));
    }
  };
}
function compileMapFieldReader(field) {
  const localName = field.localName;
  const readKey = compileScalarReader(field.mapKey, field.utf8Validation, false);
  const keyZero = scalarZeroValue(field.mapKey, false);
  let readValue;
  let valueDefault;
  switch (field.mapKind) {
    case "scalar": {
      const scalar = field.scalar;
      const readScalar = compileScalarReader(scalar, field.utf8Validation, false);
      readValue = (reader) => readScalar(reader);
      if (scalar == ScalarType.BYTES) {
        valueDefault = () => new Uint8Array(0);
      } else {
        const zero = scalarZeroValue(scalar, false);
        valueDefault = () => zero;
      }
      break;
    }
    case "enum": {
      const zero = field.enum.values[0].number;
      readValue = (reader) => reader.int32();
      valueDefault = () => zero;
      break;
    }
    case "message": {
      const { toMessage, toLocal } = localMessageMapper(field);
      const readChild = compiledReader(field.message).read;
      readValue = (reader, ctx, existing) => {
        const child = toMessage(existing);
        readChild(child, reader, ctx, reader.uint32());
        return toLocal(child);
      };
      valueDefault = () => toLocal(toMessage(void 0));
      break;
    }
  }
  return (message, reader, ctx) => {
    const record = message[localName];
    let key;
    let val;
    const len = reader.uint32();
    const end = reader.pos + len;
    while (reader.pos < end) {
      const [fieldNo, wireType] = reader.tag();
      switch (fieldNo) {
        case 1:
          key = readKey(reader);
          break;
        case 2:
          val = readValue(reader, ctx, val);
          break;
        default:
          reader.skip(wireType, fieldNo, ctx.recursionLimit - ctx.depth);
      }
    }
    if (key === void 0) {
      key = keyZero;
    }
    if (val === void 0) {
      val = valueDefault();
    }
    setOwn(record, key, val);
  };
}
function compileScalarReader(type, utf8Validation, longAsString) {
  switch (type) {
    case ScalarType.STRING:
      return (reader) => reader.string(utf8Validation);
    case ScalarType.BOOL:
      return (reader) => reader.bool();
    case ScalarType.DOUBLE:
      return (reader) => reader.double();
    case ScalarType.FLOAT:
      return (reader) => reader.float();
    case ScalarType.INT32:
      return (reader) => reader.int32();
    case ScalarType.INT64:
      if (longAsString) {
        return (reader) => String(reader.int64());
      }
      return (reader) => reader.int64();
    case ScalarType.UINT64:
      if (longAsString) {
        return (reader) => String(reader.uint64());
      }
      return (reader) => reader.uint64();
    case ScalarType.FIXED64:
      if (longAsString) {
        return (reader) => String(reader.fixed64());
      }
      return (reader) => reader.fixed64();
    case ScalarType.BYTES:
      return (reader) => reader.bytes();
    case ScalarType.FIXED32:
      return (reader) => reader.fixed32();
    case ScalarType.SFIXED32:
      return (reader) => reader.sfixed32();
    case ScalarType.SFIXED64:
      if (longAsString) {
        return (reader) => String(reader.sfixed64());
      }
      return (reader) => reader.sfixed64();
    case ScalarType.SINT64:
      if (longAsString) {
        return (reader) => String(reader.sint64());
      }
      return (reader) => reader.sint64();
    case ScalarType.UINT32:
      return (reader) => reader.uint32();
    case ScalarType.SINT32:
      return (reader) => reader.sint32();
  }
}

// node_modules/@bufbuild/protobuf/dist/esm/codegenv2/file.js
function fileDesc(b64, imports) {
  var _a;
  const root = fromBinary(FileDescriptorProtoSchema, fromBase64(b64));
  root.messageType.forEach(restoreJsonNames);
  root.dependency = (_a = imports === null || imports === void 0 ? void 0 : imports.map((f) => f.proto.name)) !== null && _a !== void 0 ? _a : [];
  const reg = createEmbeddedFileRegistry(root, (protoFileName) => imports === null || imports === void 0 ? void 0 : imports.find((f) => f.proto.name === protoFileName));
  return reg.getFile(root.name);
}

// node_modules/@bufbuild/protobuf/dist/esm/to-binary.js
var IMPLICIT3 = 2;
var LEGACY_REQUIRED2 = 3;
var writeDefaults = {
  writeUnknownFields: true
};
function makeWriteOptions(options) {
  return options ? Object.assign(Object.assign({}, writeDefaults), options) : writeDefaults;
}
function toBinary(schema, message, options) {
  const writer = new BinaryWriter();
  compiledWriter(schema)(writer, makeWriteOptions(options), message);
  return writer.finish();
}
var compiledWriters = /* @__PURE__ */ new WeakMap();
function compiledWriter(desc) {
  let compiled = compiledWriters.get(desc);
  if (compiled === void 0) {
    compiled = compileMessage2(desc);
  }
  return compiled;
}
function compileMessage2(desc) {
  const typeName = desc.typeName;
  const sortedFields = desc.fields.concat().sort((a, b) => a.number - b.number);
  const foreignField = sortedFields[0];
  const fieldWriters = [];
  const compiled = (writer, opts, message) => {
    if (message.$typeName !== typeName && foreignField !== void 0) {
      throw new FieldError(foreignField, `cannot use ${foreignField} with message ${message.$typeName}`, "ForeignFieldError");
    }
    for (let i = 0; i < fieldWriters.length; i++) {
      fieldWriters[i](writer, opts, message);
    }
    const unknown = message.$unknown;
    if (unknown !== void 0 && opts.writeUnknownFields) {
      for (let i = 0; i < unknown.length; i++) {
        const { no, wireType, data } = unknown[i];
        writer.tag(no, wireType).raw(data);
      }
    }
  };
  compiledWriters.set(desc, compiled);
  for (const field of sortedFields) {
    fieldWriters.push(compileField(field));
  }
  return compiled;
}
function compileField(field) {
  switch (field.fieldKind) {
    case "message":
    case "scalar":
    case "enum":
      return compileSingularField(field);
    case "list":
      return compileListField(field);
    case "map":
      return compileMapField(field);
  }
}
function compileSingularField(field) {
  const writeValue = compileSingularValue(field);
  const localName = field.localName;
  if (field.oneof) {
    const oneofLocalName = field.oneof.localName;
    return (writer, opts, message) => {
      const oneof = message[oneofLocalName];
      if (oneof.case === localName) {
        writeValue(writer, opts, oneof.value);
      }
    };
  }
  if (field.presence != IMPLICIT3) {
    const requiredError = field.presence == LEGACY_REQUIRED2 ? `cannot encode ${field} to binary: required field not set` : void 0;
    return (writer, opts, message) => {
      const value = message[localName];
      if (value !== void 0 && Object.prototype.hasOwnProperty.call(message, localName)) {
        writeValue(writer, opts, value);
      } else if (requiredError !== void 0) {
        throw new Error(requiredError);
      }
    };
  }
  if (field.fieldKind == "enum") {
    const zero = field.enum.values[0].number;
    return (writer, opts, message) => {
      const value = message[localName];
      if (value !== zero) {
        writeValue(writer, opts, value);
      }
    };
  }
  switch (field.scalar) {
    case ScalarType.BOOL:
      return (writer, opts, message) => {
        const value = message[localName];
        if (value !== false) {
          writeValue(writer, opts, value);
        }
      };
    case ScalarType.STRING:
      return (writer, opts, message) => {
        const value = message[localName];
        if (value !== "") {
          writeValue(writer, opts, value);
        }
      };
    case ScalarType.BYTES:
      return (writer, opts, message) => {
        const value = message[localName];
        if (!(value instanceof Uint8Array) || value.byteLength > 0) {
          writeValue(writer, opts, value);
        }
      };
    case ScalarType.DOUBLE:
    case ScalarType.FLOAT:
      return (writer, opts, message) => {
        const value = message[localName];
        if (!Object.is(value, 0)) {
          writeValue(writer, opts, value);
        }
      };
    default:
      return (writer, opts, message) => {
        const value = message[localName];
        if (value != 0) {
          writeValue(writer, opts, value);
        }
      };
  }
}
function compileSingularValue(field) {
  switch (field.fieldKind) {
    case "message": {
      const { toMessage } = localMessageMapper(field);
      const writeChild = compileChildWriter(field);
      return (writer, opts, value) => {
        writeChild(writer, opts, toMessage(value));
      };
    }
    case "scalar":
    case "enum": {
      const scalarType = field.fieldKind == "enum" ? ScalarType.INT32 : field.scalar;
      const fieldNo = field.number;
      const wireType = writeTypeOfScalar(scalarType);
      const writeScalar = compileScalarValue(scalarType, field.parent.typeName, field.name);
      return (writer, opts, value) => {
        writer.tag(fieldNo, wireType);
        writeScalar(writer, value);
      };
    }
  }
}
function compileListField(field) {
  const localName = field.localName;
  const fieldNo = field.number;
  switch (field.listKind) {
    case "message": {
      const { toMessage } = localMessageMapper(field);
      const writeChild = compileChildWriter(field);
      return (writer, opts, message) => {
        const items = message[localName];
        for (let i = 0; i < items.length; i++) {
          writeChild(writer, opts, toMessage(items[i]));
        }
      };
    }
    case "scalar":
    case "enum": {
      const scalarType = field.listKind == "enum" ? ScalarType.INT32 : field.scalar;
      const writeScalar = compileScalarValue(scalarType, field.parent.typeName, field.name);
      if (field.packed) {
        return (writer, opts, message) => {
          const items = message[localName];
          if (items.length == 0) {
            return;
          }
          writer.tag(fieldNo, WireType.LengthDelimited).fork();
          for (let i = 0; i < items.length; i++) {
            writeScalar(writer, items[i]);
          }
          writer.join();
        };
      }
      const wireType = writeTypeOfScalar(scalarType);
      return (writer, opts, message) => {
        const items = message[localName];
        for (let i = 0; i < items.length; i++) {
          writer.tag(fieldNo, wireType);
          writeScalar(writer, items[i]);
        }
      };
    }
  }
}
function compileMapField(field) {
  const localName = field.localName;
  const fieldNo = field.number;
  const writeKey = compileMapKey(field);
  if (field.mapKind == "message") {
    const { toMessage } = localMessageMapper(field);
    const writeMessage = compiledWriter(field.message);
    return (writer, opts, message) => {
      const record = message[localName];
      const keys = Object.keys(record);
      for (let i = 0; i < keys.length; i++) {
        const key = keys[i];
        writer.tag(fieldNo, WireType.LengthDelimited).fork();
        writeKey(writer, key);
        writer.tag(2, WireType.LengthDelimited).fork();
        writeMessage(writer, opts, toMessage(record[key]));
        writer.join();
        writer.join();
      }
    };
  }
  const scalarType = field.mapKind == "enum" ? ScalarType.INT32 : field.scalar;
  const valueWireType = writeTypeOfScalar(scalarType);
  const writeScalar = compileScalarValue(scalarType, field.parent.typeName, field.name);
  return (writer, opts, message) => {
    const record = message[localName];
    const keys = Object.keys(record);
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i];
      writer.tag(fieldNo, WireType.LengthDelimited).fork();
      writeKey(writer, key);
      writer.tag(2, valueWireType);
      writeScalar(writer, record[key]);
      writer.join();
    }
  };
}
function compileMapKey(field) {
  const wireType = writeTypeOfScalar(field.mapKey);
  const writeScalar = compileScalarValue(field.mapKey, field.parent.typeName, field.name);
  const convertKey = compileMapKeyConverter(field.mapKey);
  return (writer, key) => {
    writer.tag(1, wireType);
    writeScalar(writer, convertKey(key));
  };
}
function compileMapKeyConverter(type) {
  switch (type) {
    case ScalarType.STRING:
      return (key) => key;
    case ScalarType.BOOL:
      return (key) => key === "true" ? true : key === "false" ? false : key;
    case ScalarType.UINT64:
    case ScalarType.FIXED64:
      return (key) => {
        try {
          return protoInt64.uParse(key);
        } catch (_a) {
          return key;
        }
      };
    case ScalarType.INT64:
    case ScalarType.SFIXED64:
    case ScalarType.SINT64:
      return (key) => {
        try {
          return protoInt64.parse(key);
        } catch (_a) {
          return key;
        }
      };
    default:
      return (key) => {
        const n = Number.parseInt(key);
        return Number.isFinite(n) ? n : key;
      };
  }
}
function compileScalarValue(type, messageName, fieldName) {
  const writeScalar = compileScalarWrite(type);
  return (writer, value) => {
    try {
      writeScalar(writer, value);
    } catch (e) {
      if (e instanceof Error) {
        throw new Error(`cannot encode field ${messageName}.${fieldName} to binary: ${e.message}`);
      }
      throw e;
    }
  };
}
function compileScalarWrite(type) {
  switch (type) {
    case ScalarType.STRING:
      return (writer, value) => writer.string(value);
    case ScalarType.BOOL:
      return (writer, value) => writer.bool(value);
    case ScalarType.DOUBLE:
      return (writer, value) => writer.double(value);
    case ScalarType.FLOAT:
      return (writer, value) => writer.float(value);
    case ScalarType.INT32:
      return (writer, value) => writer.int32(value);
    case ScalarType.INT64:
      return (writer, value) => writer.int64(value);
    case ScalarType.UINT64:
      return (writer, value) => writer.uint64(value);
    case ScalarType.FIXED64:
      return (writer, value) => writer.fixed64(value);
    case ScalarType.BYTES:
      return (writer, value) => writer.bytes(value);
    case ScalarType.FIXED32:
      return (writer, value) => writer.fixed32(value);
    case ScalarType.SFIXED32:
      return (writer, value) => writer.sfixed32(value);
    case ScalarType.SFIXED64:
      return (writer, value) => writer.sfixed64(value);
    case ScalarType.SINT64:
      return (writer, value) => writer.sint64(value);
    case ScalarType.UINT32:
      return (writer, value) => writer.uint32(value);
    case ScalarType.SINT32:
      return (writer, value) => writer.sint32(value);
  }
}
function compileChildWriter(field) {
  const fieldNo = field.number;
  const writeMessage = compiledWriter(field.message);
  if (field.delimitedEncoding) {
    return (writer, opts, child) => {
      writer.tag(fieldNo, WireType.StartGroup);
      writeMessage(writer, opts, child);
      writer.tag(fieldNo, WireType.EndGroup);
    };
  }
  return (writer, opts, child) => {
    writer.tag(fieldNo, WireType.LengthDelimited).fork();
    writeMessage(writer, opts, child);
    writer.join();
  };
}
function writeTypeOfScalar(type) {
  switch (type) {
    case ScalarType.BYTES:
    case ScalarType.STRING:
      return WireType.LengthDelimited;
    case ScalarType.DOUBLE:
    case ScalarType.FIXED64:
    case ScalarType.SFIXED64:
      return WireType.Bit64;
    case ScalarType.FIXED32:
    case ScalarType.SFIXED32:
    case ScalarType.FLOAT:
      return WireType.Bit32;
    default:
      return WireType.Varint;
  }
}

// src/abort.ts
function reasonOf(signal) {
  return signal?.reason ?? Object.assign(new Error("the operation was aborted"), { name: "AbortError" });
}
function throwIfAborted(signal) {
  if (signal?.aborted) throw reasonOf(signal);
}
function abortController() {
  const controller = new AbortController();
  const signal = controller.signal;
  if ("reason" in signal) return controller;
  const abort = controller.abort.bind(controller);
  controller.abort = (reason) => {
    if (!signal.aborted) signal.reason = reason;
    abort();
  };
  return controller;
}

// src/gen/im_pb.ts
var file_im = /* @__PURE__ */ fileDesc(/* @__PURE__ */ btoa(`
\bim.proto\vstarling.v1"\xD8	
Frame

id (#
hello (\v2.starling.v1.HelloH\0'
\x07welcome (\v2.starling.v1.WelcomeH\0#
error (\v2.starling.v1.ErrorH\0'
\x07publish (\v2.starling.v1.PublishH\0
ack (\v2.starling.v1.AckH\0%
create\x07 (\v2.starling.v1.CreateH\0%
follow\b (\v2.starling.v1.FollowH\0)
\bfollowed	 (\v2.starling.v1.FollowedH\0)
\bunfollow
 (\v2.starling.v1.UnfollowH\0%
events\v (\v2.starling.v1.EventsH\0'
\x07history\f (\v2.starling.v1.HistoryH\0!
page\r (\v2.starling.v1.PageH\0#
query (\v2.starling.v1.QueryH\0%
answer (\v2.starling.v1.AnswerH\0%
goaway (\v2.starling.v1.GoawayH\0'
\x07refresh (\v2.starling.v1.RefreshH\0%
signal (\v2.starling.v1.SignalH\0'
\x07signals (\v2.starling.v1.SignalsH\0)
\bpresence (\v2.starling.v1.PresenceH\0!
ping (\v2.starling.v1.PingH\0!
pong (\v2.starling.v1.PongH\0'
\x07pending (\v2.starling.v1.PendingH\0)
\bexpiring (\v2.starling.v1.ExpiringH\0+
	refreshed\x1B (\v2.starling.v1.RefreshedH\0%
append! (\v2.starling.v1.AppendH\0)
\bappended" (\v2.starling.v1.AppendedH\0.
\vread_stream# (\v2.starling.v1.ReadStreamH\0#
delta$ (\v2.starling.v1.DeltaH\02
\rcancel_stream% (\v2.starling.v1.CancelStreamH\0.
\vlist_update& (\v2.starling.v1.ListUpdateH\0B
body"c
Hello\r
token (	
device (	\r
agent (	
resume (	\v
app (	
\x07nearest (\b"\xBC
\x07Welcome
\x07session (	\f
node (	
region (	\v
app (	\f
user (	
server_time_ms (
\fheartbeat_ms\x07 (\r#
limits\b (\v2.starling.v1.Limits
\fresume_token	 (	"X
Limits
\vframe_bytes (\r
\rcontent_bytes (\r
\x07follows (\r
	in_flight (\r"\xE3
Error\f
code (	
\x07message (	
	retryable (\b
retry_after_ms (\r\r
limit (
\bhead_seq (\f
node\x07 (	\r
group\b (\r\f
stay	 (\r
\x07regions
 (	\r
quota\v (	
reason\f (	
\foffline_site< (	"\x9C
Detail

target_seq (
\bupto_seq (
\breply_to (
thread (
\x07subject (	
role (2.starling.v1.Role
\buntil_ms\x07 (\v
key\b (	\f
undo	 (\b'
\bmentions
 (\v2.starling.v1.Mentions
silent\v (\b\r
ttl_s\f (\r/
\fconversation\r (\v2.starling.v1.Conversation
\x07sent_ms ('
stream (\v2.starling.v1.StreamInfo
\bmetadata (	
\vattachments (	%
\x07forward (\v2.starling.v1.Forward+

visibility (2.starling.v1.Visibility
\falso_in_room( (\b.
\fthread_state) (\v2.starling.v1.ThreadState
\vimported_ms* (
	file_tags+ (\f
mls, (\v2.starling.v1.Mls
	encrypted- (\b\r
users. (	
erased/ (\f"\xBF
Mls

generation (\r
epoch (
device (	\f
data (\f
\x07welcome (\f%
added (\v2.starling.v1.MlsDevice
\x07removed\x07 (	
\x07restart\b (\b\f
info	 (	
\x07revoked
 (	"%
	MlsDevice

id (	\f
user (	"A
\x07Forward\f
room (	\v
seq (\f
user (	\r
ts_ms ("\xA5

StreamInfo'
state (2.starling.v1.StreamState
\x07attempt (\r
\x07restart (\b
	reasoning (	\f
data (	
\finput_tokens (\r
\routput_tokens\x07 (\r"\xB9
\fConversation\f
room (	
role (2.starling.v1.Role\r
epoch (
\bhead_seq (
\bmessages ("
last (\v2.starling.v1.Glimpse
\bread_seq\b (
\rread_messages	 (
\rdelivered_seq
 (
unread_messages\v (
\bmentions\f (
unread (\b
pinned (\b
\barchived (\b
muted_until_ms (
\x07deleted (\b
hidden (#
access (2.starling.v1.Access\r
title (	
\x07picture (	
notify( (	
unread_replies) (
unread_threads* (
\x07version+ (\r
stale, (\b
\freturn_after- (

group_call. ("p
\x07Glimpse\v
seq (\f
user (	\f
type (	\f
text (	\r
ts_ms (
\x07preview (	
origin\x07 (	"L
\bMentions\r
users (	#
\beveryone (2.starling.v1.Role\f
here (\b"\xE7
\x07Publish\f
room (	
\rclient_msg_id (	
kind (2.starling.v1.Kind\f
type (	
\x07content (	
act_as (	
\x07attempt\x07 (\r\r
trace\b (\f"
ack	 (2.starling.v1.AckLevel#
detail
 (\v2.starling.v1.Detail"\x97
Create\f
room (	
\rclient_msg_id (	#
access (2.starling.v1.Access
act_as (	
\x07attempt (\r
\x07sent_ms (
	encrypted\x07 (\b"\xA1
Ack
\rclient_msg_id (	
msg_id (	\v
seq (\r
epoch (\r
ts_ms (
	duplicate (\b$
level\x07 (2.starling.v1.AckLevel
\x07skipped\b (\f"\x9F
Event\v
seq (\f
user (	
kind (2.starling.v1.Kind\f
type (	
\x07content (	\r
ts_ms (
\rclient_msg_id\x07 (	
msg_id\b (	\r
trace	 (\f#
detail
 (\v2.starling.v1.Detail
	uncounted\v (
\x07removed\f (\f
fold\r (\v2.starling.v1.Fold\f
salt (\f"\xEB
Fold
\bversions (\r
	edited_ms (
\vrecalled_by (
	pinned_by ((
	reactions (\v2.starling.v1.Reaction
\x07replies (\r

last_reply\x07 (
\brepliers\b (	\f
gone	 (\b\r
edits
 (
root_unavailable (\b"4
\bReaction\v
key (	\r
count (\r\f
mine (\b"\xBA
Follow\f
room (	
	after_seq (\r
epoch (
	from_head (\b
\x07signals\b (\b
\x07pending	 (\b&
list
 (\v2.starling.v1.ListOptions
\fafter_msg_id\v (	\r
early\f (\b"0
\vListOptions\r
known (

no_updates (\b"Q

ListUpdate
follow ("
events (\v2.starling.v1.Event
\x07removed ("u
\bFollowed
	recovered (\b
\bhead_seq (\r
epoch (

no_signals (\b\f
list (\b
\vhead_msg_id (	"
\bUnfollow
follow ("<
Events
follow ("
events (\v2.starling.v1.Event"o
\x07Pending
follow ("
events (\v2.starling.v1.Event!
ended (\v2.starling.v1.Event\r
early (\b"\xC2
\x07History\f
room (	
	after_seq (\r
limit (\r
\flinearizable (\b
folded\b (\b

before_seq	 (
newest
 (\b
thread\v (\f
user\f (	
\x07from_ms (
pinned (\b%
\x07records (\v2.starling.v1.Records-
\x07threads) (\v2.starling.v1.ThreadSelection\r
asker (	
\x07derived* (\bB\b
_group":
\x07Records

collection (	\f
name (	\r
after (	"\xD1
Page"
events (\v2.starling.v1.Event
\bhead_seq (\r
epoch (
\bhas_more (\b
	first_seq	 (
\blast_seq
 (
\x07cut_seq (
unread_messages (
seen (\v2.starling.v1.Seen
unread_replies) ((
\x07threads* (\v2.starling.v1.ThreadPage\r
stale( (\b
	encrypted+ (\b
\vhead_msg_id, (	B	
\x07_age_ms"l
Seen
hidden (\b
\x07last_ms (

rooms_only (\b
blocks_version (
profile_version ("0
Query\f
what (	\v
app (	\f
args (	"
Answer\f
json (\f"
Ping
\x07padding (\f"
Pong"X
Goaway

alternates (	
\fafter_min_ms (\r
\fafter_max_ms (\r
search (\b"
\x07Refresh\r
token (	"!
	Refreshed
\fresume_token (	"
\bExpiring\r
in_ms (\r"V
Signal\f
room (	
typing (\b
act_as (	\f
live (	
\bread_seq ("\xC2
\x07Signals
follow (
typing (	
others (\r
\bsessions (\r\r
users (\r&
states (\v2.starling.v1.UserState
\x07edition\x07 (
live\b (\v2.starling.v1.Line\f
said	 ("F
Line\f
user (	
\x07content (	\r
ts_ms (
\bread_seq ("k
	UserState\f
user (	!
state (2.starling.v1.State
\flast_seen_ms (
profile_version (":
\bPresence
own (2.starling.v1.State\r
watch (	"\xBD
Append\f
room (	\v
seq (
\x07attempt (\r
offset (\r\f
text (	
reasoning_offset (\r
	reasoning\x07 (	
act_as\b (	\v
app	 (	
rank
 (2.starling.v1.Role"]
\bAppended
offset (\r
reasoning_offset (\r'
state (2.starling.v1.StreamState"\x7F

ReadStream
follow (\v
seq (
\x07attempt (\r
offset (\r
reasoning_offset (\r\v
app (	\f
room\x07 (	"q
Delta
\x07attempt (\r
offset (\r\f
text (	
reasoning_offset (\r
	reasoning (	\f
last (\b"g
\fCancelStream\f
room (	\v
seq (
act_as (	\v
app (	
rank (2.starling.v1.Role"\xDA
\vThreadState\f
room (	
thread (
	following (\b
\bread_seq (
unread_replies (
\blast_seq (
\x07last_ms\x07 (\x1B
room_unread_replies\b (\x1B
room_unread_threads	 ("
root
 (\v2.starling.v1.Glimpse(

last_reply\v (\v2.starling.v1.Glimpse
\x07replies\f (\r
hidden\r (
	began_seq (
unread (
\x07in_room (\r
epoch (
\bhead_seq (
alerts (
alerts_changed (
\x07alerted (
alert_mentions ("S
ThreadSelection\f
room (	
thread (
unread (\b

page_token (	"\x80

ThreadPage)
\x07threads (\v2.starling.v1.ThreadState
next_page_token (	
unread_replies (
unread_threads (*
Kind
KIND_UNSPECIFIED\0*
Role
ROLE_UNSPECIFIED\0*(

Visibility
VISIBILITY_UNSPECIFIED\0*+
\vStreamState
STREAM_STATE_UNSPECIFIED\0*%
\bAckLevel
ACK_LEVEL_UNSPECIFIED\0* 
Access
ACCESS_UNSPECIFIED\0*
State
STATE_UNSPECIFIED\0bproto3`));
var FrameSchema = /* @__PURE__ */ messageDesc(file_im, 0);
var EventSchema = /* @__PURE__ */ messageDesc(file_im, 16);
var Kind = /* @__PURE__ */ ((Kind2) => {
  Kind2[Kind2["UNSPECIFIED"] = 0] = "UNSPECIFIED";
  Kind2[Kind2["MESSAGE"] = 1] = "MESSAGE";
  Kind2[Kind2["ACTION"] = 2] = "ACTION";
  Kind2[Kind2["JOIN"] = 3] = "JOIN";
  Kind2[Kind2["LEAVE"] = 4] = "LEAVE";
  Kind2[Kind2["CREATE"] = 5] = "CREATE";
  Kind2[Kind2["EDIT"] = 6] = "EDIT";
  Kind2[Kind2["RECALL"] = 7] = "RECALL";
  Kind2[Kind2["REACT"] = 8] = "REACT";
  Kind2[Kind2["PIN"] = 9] = "PIN";
  Kind2[Kind2["INVITE"] = 10] = "INVITE";
  Kind2[Kind2["KICK"] = 11] = "KICK";
  Kind2[Kind2["BAN"] = 12] = "BAN";
  Kind2[Kind2["MUTE"] = 13] = "MUTE";
  Kind2[Kind2["APPOINT"] = 14] = "APPOINT";
  Kind2[Kind2["SET"] = 15] = "SET";
  Kind2[Kind2["NEWS"] = 16] = "NEWS";
  Kind2[Kind2["MARK"] = 17] = "MARK";
  Kind2[Kind2["LATER"] = 18] = "LATER";
  Kind2[Kind2["ENTER"] = 19] = "ENTER";
  Kind2[Kind2["EXPIRE"] = 20] = "EXPIRE";
  Kind2[Kind2["DELETE"] = 21] = "DELETE";
  Kind2[Kind2["SEEN"] = 22] = "SEEN";
  Kind2[Kind2["RECORD"] = 23] = "RECORD";
  Kind2[Kind2["DESCRIBE"] = 24] = "DESCRIBE";
  Kind2[Kind2["FOLLOW_THREAD"] = 25] = "FOLLOW_THREAD";
  Kind2[Kind2["THREAD_UPDATE"] = 26] = "THREAD_UPDATE";
  Kind2[Kind2["READ_THREAD"] = 27] = "READ_THREAD";
  Kind2[Kind2["COMMIT"] = 28] = "COMMIT";
  return Kind2;
})(Kind || {});
var Role = /* @__PURE__ */ ((Role2) => {
  Role2[Role2["UNSPECIFIED"] = 0] = "UNSPECIFIED";
  Role2[Role2["BANNED"] = 1] = "BANNED";
  Role2[Role2["OUTSIDER"] = 2] = "OUTSIDER";
  Role2[Role2["INVITED"] = 3] = "INVITED";
  Role2[Role2["MEMBER"] = 4] = "MEMBER";
  Role2[Role2["MODERATOR"] = 5] = "MODERATOR";
  Role2[Role2["ADMIN"] = 6] = "ADMIN";
  Role2[Role2["OWNER"] = 7] = "OWNER";
  return Role2;
})(Role || {});
var StreamState = /* @__PURE__ */ ((StreamState2) => {
  StreamState2[StreamState2["UNSPECIFIED"] = 0] = "UNSPECIFIED";
  StreamState2[StreamState2["OPEN"] = 1] = "OPEN";
  StreamState2[StreamState2["DONE"] = 2] = "DONE";
  StreamState2[StreamState2["CANCELLED"] = 3] = "CANCELLED";
  StreamState2[StreamState2["FAILED"] = 4] = "FAILED";
  StreamState2[StreamState2["TOO_LONG"] = 5] = "TOO_LONG";
  return StreamState2;
})(StreamState || {});
var AckLevel = /* @__PURE__ */ ((AckLevel2) => {
  AckLevel2[AckLevel2["UNSPECIFIED"] = 0] = "UNSPECIFIED";
  AckLevel2[AckLevel2["ACCEPTED"] = 1] = "ACCEPTED";
  AckLevel2[AckLevel2["COMMITTED"] = 2] = "COMMITTED";
  AckLevel2[AckLevel2["GEO"] = 3] = "GEO";
  return AckLevel2;
})(AckLevel || {});
var Access = /* @__PURE__ */ ((Access2) => {
  Access2[Access2["UNSPECIFIED"] = 0] = "UNSPECIFIED";
  Access2[Access2["OPEN"] = 1] = "OPEN";
  Access2[Access2["MEMBERS"] = 2] = "MEMBERS";
  Access2[Access2["GROUP"] = 3] = "GROUP";
  Access2[Access2["DIRECT"] = 4] = "DIRECT";
  Access2[Access2["CHANNEL"] = 5] = "CHANNEL";
  Access2[Access2["LIVE"] = 6] = "LIVE";
  Access2[Access2["INBOX"] = 7] = "INBOX";
  return Access2;
})(Access || {});
var State = /* @__PURE__ */ ((State2) => {
  State2[State2["UNSPECIFIED"] = 0] = "UNSPECIFIED";
  State2[State2["OFFLINE"] = 1] = "OFFLINE";
  State2[State2["AWAY"] = 2] = "AWAY";
  State2[State2["ONLINE"] = 3] = "ONLINE";
  return State2;
})(State || {});

// src/names.ts
function names(values) {
  const of = /* @__PURE__ */ new Map();
  const value = /* @__PURE__ */ new Map();
  for (const [key, n] of Object.entries(values)) {
    if (typeof n !== "number" || n === 0) continue;
    of.set(n, key.toLowerCase());
    value.set(key.toLowerCase(), n);
  }
  return {
    /** The name; undefined for none, and for those of later releases. */
    of: (n) => of.get(n),
    /** The value; 0 for none. */
    value: (name) => value.get(name ?? "") ?? 0
  };
}
var kinds = names(Kind);
var roles = names(Role);
var accesses = names(Access);
var states = names(State);
var levels = names(AckLevel);
var streamStates = names(StreamState);

// src/conversation.ts
var previewOf = (g) => ({ seq: Number(g.seq), user: g.user, type: g.type, text: g.text, preview: g.preview || g.text, time: new Date(Number(g.tsMs)), ...g.local });
function threadOf(t) {
  return {
    room: t.room,
    thread: Number(t.thread),
    following: t.following,
    unread: Number(t.unreadReplies),
    read: Number(t.readSeq),
    lastSeq: Number(t.lastSeq),
    lastTime: new Date(Number(t.lastMs)),
    root: t.root && previewOf(t.root),
    lastReply: t.lastReply && previewOf(t.lastReply),
    replies: t.replies,
    roomUnreadReplies: Number(t.roomUnreadReplies),
    roomUnreadThreads: Number(t.roomUnreadThreads)
  };
}
function conversationOf(c) {
  const is = {
    room: c.room,
    role: roles.of(c.role),
    access: accesses.of(c.access),
    title: c.title,
    picture: c.picture,
    head: Number(c.headSeq),
    messages: Number(c.messages),
    unread: Number(c.unreadMessages),
    mentions: c.mentions.map(Number),
    read: Number(c.readSeq),
    delivered: Number(c.deliveredSeq),
    markedUnread: c.unread,
    pinned: c.pinned,
    archived: c.archived,
    deleted: c.deleted,
    hidden: c.hidden.flatMap((first, i) => i % 2 === 0 ? [[Number(first), Number(c.hidden[i + 1])]] : [])
  };
  if (c.last) is.last = previewOf(c.last);
  if (c.unreadThreads) [is.unreadReplies, is.unreadThreads] = [Number(c.unreadReplies), Number(c.unreadThreads)];
  if (c.mutedUntilMs !== 0n) is.mutedUntil = new Date(Number(c.mutedUntilMs));
  if (c.notify) is.notify = c.notify;
  if (c.version) is.version = Number(c.version);
  if (c.stale) is.stale = true;
  if (c.groupCall) is.groupCall = Number(c.groupCall);
  return is;
}
function markOf(mark) {
  if ("muted" in mark) return ["muted", { mutedUntilMs: BigInt(mark.muted?.getTime() ?? 0) }];
  if ("archived" in mark) return ["archived", { archived: mark.archived, returnAfter: BigInt(mark.returnAfter ?? 0) }];
  return [Object.keys(mark)[0] ?? "", mark];
}

// src/errors.ts
var codes = [
  "bad_request",
  "too_large",
  "too_many",
  "unauthenticated",
  "token_expired",
  "issuer_away",
  "forbidden",
  "not_found",
  "deleted",
  "not_member",
  "rejected",
  "hook_away",
  "region",
  "already_member",
  "exists",
  "muted",
  "too_late",
  "too_old",
  "conflict",
  "encrypted",
  "stale_generation",
  "rate_limited",
  "overloaded",
  "out_of_order",
  "not_leader",
  "moved",
  "stale",
  "unavailable",
  "too_far",
  "epoch_changed",
  "replaced",
  "slow_reader",
  "protocol_error",
  "unsupported",
  "internal",
  "shutting_down",
  "key_missing",
  "pending_full",
  "newer_format",
  "join_forged",
  "join_used",
  "join_expired",
  "join_region",
  "revoked",
  "closed"
];
var StarlingError = class extends Error {
  /** Creates an error, for example to throw from `getToken`. It is not retryable unless `more` says so. */
  constructor(code, message, more = {}) {
    super(message, more);
    this.code = code;
    this.offlineSite = more.offlineSite ?? "";
    this.retryable = more.retryable ?? false;
    this.retryAfterMs = more.retryAfterMs ?? 0;
    this.limit = more.limit ?? 0;
    this.headSeq = more.headSeq ?? 0;
    this.regions = more.regions ?? [];
    this.quota = more.quota ?? "";
    this.reason = more.reason ?? "";
  }
  code;
  /** Always `StarlingError`, also in subclasses. */
  name = "StarlingError";
  /** The same request may succeed later. */
  retryable;
  /** The time to wait before a retry, in milliseconds, or 0 if the node gave none. */
  retryAfterMs;
  /** The limit that was exceeded, or 0. */
  limit;
  /** For `too_far` and `epoch_changed`: the `seq` of the room's latest event. */
  headSeq;
  /** For `region`: the regions whose nodes accept the request. */
  regions;
  /** For `rate_limited` and `too_many`: the name of the app's exhausted quota. */
  quota;
  /** The node's site, if the request failed because that site is offline. Otherwise ''. */
  offlineSite;
  /** A stable name for the cause, such as `suspended`, where the code has several. Usually ''. */
  reason;
  /** Whether the outcome is unknown: the send may have succeeded. It is safe to send again with the same `id`. */
  get unknown() {
    return this.code === "unavailable" || this.code === "shutting_down" || this.code === "internal";
  }
};
function errorOf(e) {
  return new StarlingError(e.code, e.message, { ...e, limit: Number(e.limit), headSeq: Number(e.headSeq) });
}
function lost(why, cause) {
  return new StarlingError("unavailable", `connection failed: ${why}`, { retryable: true, ...cause !== void 0 && { cause } });
}
function asError(e) {
  if (e instanceof StarlingError) return e;
  return new StarlingError("unavailable", e instanceof Error ? e.message : String(e), { retryable: true, cause: e });
}

// src/cause.ts
var certificateCode = /CERT|^UNABLE_TO_VERIFY_/;
var DialError = class extends StarlingError {
  /** `untrusted` means that certificate verification is the only known cause. */
  constructor(message, untrusted, failures) {
    super("unavailable", message, { retryable: true });
    this.untrusted = untrusted;
    this.cause = new AggregateError(failures);
  }
  untrusted;
};
function nodeFailure(origin, failures, timedOut) {
  const causes = failures.map(rootCause);
  const known = causes.filter((cause) => cause.code);
  const untrusted = !timedOut && known.length > 0 && known.every((cause) => certificateCode.test(cause.code));
  const texts = new Set((known.length > 0 && !timedOut ? known : causes).map((cause) => cause.text));
  const hint = untrusted ? "; give the node a trusted web certificate, or set NODE_EXTRA_CA_CERTS" : "";
  return new DialError(`cannot connect to ${origin}: ${[...texts].join(", ")}${hint}`, untrusted, failures);
}
function clusterFailure(failures) {
  if (failures.length === 1) return failures[0];
  return new DialError(failures.map((e) => e.message).join("\n"), failures.every((e) => e.untrusted), failures);
}
function rootCause(error) {
  let e = error;
  for (let depth = 0; e?.cause instanceof Error && depth < 8; depth++) e = e.cause;
  const code = typeof e?.code === "string" && !(e instanceof StarlingError) ? e.code : "";
  const text = (e?.message ?? String(e)).replace(/^connection failed: /, "");
  return { text: text.includes(code) ? text : `${text} (${code})`.trim(), code };
}

// src/frames.ts
var version = 1;
var header = 6;
var largest = 1 << 20;
function encode(id, body) {
  const payload = toBinary(FrameSchema, create(FrameSchema, { id, body }));
  const frame2 = new Uint8Array(header + payload.length);
  frame2[0] = version;
  new DataView(frame2.buffer).setUint32(2, payload.length);
  frame2.set(payload, header);
  return frame2;
}
var Decoder = class {
  /** The start of an incomplete frame. */
  rest = new Uint8Array(0);
  /** Returns the frames that are whole now. */
  push(bytes) {
    let rest = bytes;
    if (this.rest.length > 0) {
      rest = new Uint8Array(this.rest.length + bytes.length);
      rest.set(this.rest);
      rest.set(bytes, this.rest.length);
    }
    const frames = [];
    while (rest.length >= header) {
      const length = new DataView(rest.buffer, rest.byteOffset).getUint32(2);
      if (rest[0] !== version || rest[1] !== 0 || length > largest) {
        throw new StarlingError("protocol_error", `invalid frame header: version ${rest[0]}, flags ${rest[1]}, length ${length}`);
      }
      if (rest.length < header + length) break;
      frames.push(fromBinary(FrameSchema, rest.subarray(header, header + length)));
      rest = rest.subarray(header + length);
    }
    this.rest = rest.slice();
    return frames;
  }
};

// src/transport.ts
var closeNormal = 3e3;
var closeFinal = 3500;

// src/session.ts
var nothing = { case: void 0 };
var largest2 = 64 << 10;
var unsent = 1 << 20;
var Session = class {
  /** `push` takes what is no answer, and is of no follow. */
  constructor(push) {
    this.push = push;
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
  }
  push;
  /** Resolves with why it is over. */
  ended;
  /** When the node was heard last, and when something was said to it, by `Date.now`. */
  heard = Date.now();
  spoke = this.heard;
  /** Whether the latest bytes ended within a frame. */
  midFrame = false;
  /** The name of its transport. */
  transport = "";
  #connection;
  #over;
  #end;
  #last = 0n;
  #open = /* @__PURE__ */ new Map();
  #follows = /* @__PURE__ */ new Map();
  /** Has the session use a connection, that this is told of. */
  over(connection, transport) {
    [this.#connection, this.transport] = [connection, transport];
    return this;
  }
  /** Sends a request, and returns its id. It never waits. If it is a follow `hears` takes what comes of it. */
  call(body, done, hears) {
    const id = ++this.#last;
    const frame2 = encode(id, body);
    const refusal = this.#refuses(frame2.length);
    if (refusal) {
      queueMicrotask(() => done?.(refusal, nothing));
      return id;
    }
    if (done) this.#open.set(id, done);
    if (hears) this.#follows.set(id, hears);
    this.spoke = Date.now();
    this.#connection?.send(frame2);
    return id;
  }
  /** Says why a frame of so many bytes cannot be sent. */
  #refuses(bytes) {
    if (this.#over || !this.#connection) return this.#over ?? lost("not connected yet");
    if (bytes > largest2) return new StarlingError("too_large", `a request of ${bytes} bytes exceeds the limit of ${largest2} bytes`, { limit: largest2 });
    if (this.unsent > unsent) return new StarlingError("overloaded", `send buffer is full (${this.unsent} bytes): retry later`, { retryable: true });
    return void 0;
  }
  /** Ends a follow, or the reading of a stream. */
  unfollow(follow) {
    if (this.#follows.delete(follow) || this.#open.delete(follow)) this.call({ case: "unfollow", value: { follow } });
  }
  /** Whether it has ended. */
  get isOver() {
    return this.#over !== void 0;
  }
  /** How many bytes wait to be sent. */
  get unsent() {
    return this.#connection?.unsent ?? 0;
  }
  /** Is {@link call} that waits for an answer of a kind. */
  ask(body, kind, signal) {
    return new Promise((resolve, reject) => {
      throwIfAborted(signal);
      const abort = () => reject(reasonOf(signal));
      signal?.addEventListener("abort", abort);
      this.call(body, (error, answer) => {
        signal?.removeEventListener("abort", abort);
        if (error) reject(error);
        else if (answer.case === kind) resolve(answer);
        else reject(new StarlingError("protocol_error", `unexpected response to ${body.case}: ${answer.case}`));
      });
    });
  }
  stream() {
    const decoder2 = new Decoder();
    return (chunk) => {
      this.heard = Date.now();
      try {
        for (const frame2 of decoder2.push(chunk)) this.#take(frame2);
        this.midFrame = decoder2.rest.length > 0;
      } catch (e) {
        this.close(e instanceof StarlingError ? e : new StarlingError("protocol_error", `cannot decode frame: ${asError(e).message}`, { cause: e }));
      }
    };
  }
  #take({ id, body }) {
    const done = this.#open.get(id);
    if (id === 0n && body.case === "error") {
      this.close(errorOf(body.value));
    } else if (done) {
      const again = body.case === "ack" ? body.value.level === 1 /* ACCEPTED */ : body.case === "delta" && !body.value.last;
      if (!again) this.#open.delete(id);
      done(body.case === "error" ? errorOf(body.value) : void 0, body);
    } else {
      const follow = body.case === "events" || body.case === "signals" || body.case === "pending" || body.case === "listUpdate" ? body.value.follow : id;
      const hears = this.#follows.get(follow) ?? this.push;
      hears(body, this);
    }
  }
  closed(code, reason) {
    this.close(goodbye(code, reason));
  }
  /** Ends the session, and with it all calls. */
  close(why) {
    if (this.#over) return;
    this.#over = lost(why.message, why);
    this.#connection?.close();
    this.#end(why);
    const open2 = [...this.#open.values()];
    this.#open.clear();
    for (const done of open2) done(this.#over, nothing);
  }
};
function goodbye(code, reason) {
  const [, name, message] = /^([a-z_]+): (.*)$/.exec(reason) ?? [];
  return name ? new StarlingError(name, message ?? "", { retryable: code < closeFinal }) : lost(reason || "closed");
}
function final(e) {
  return ["unauthenticated", "protocol_error", "too_large", "bad_request", "unsupported", "forbidden", "replaced", "closed"].includes(e.code);
}

// src/wait.ts
function pause(ms, signal) {
  return new Promise((resolve, reject) => {
    throwIfAborted(signal);
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    };
    const abort = () => {
      end();
      reject(reasonOf(signal));
    };
    const timer = setTimeout(() => {
      end();
      resolve();
    }, ms);
    signal?.addEventListener("abort", abort);
  });
}
async function until(signals, ms, work) {
  const any = abortController();
  const abort = (event) => any.abort(reasonOf(event.target));
  for (const signal of signals) throwIfAborted(signal);
  for (const signal of signals) signal?.addEventListener("abort", abort);
  const timer = ms < Infinity ? setTimeout(() => any.abort(lost(`no response within ${ms} ms`)), ms) : void 0;
  try {
    return await work(any.signal);
  } finally {
    clearTimeout(timer);
    for (const signal of signals) signal?.removeEventListener("abort", abort);
  }
}
function fullJitter(tries, low, high) {
  return Math.random() * Math.min(high, low * 2 ** Math.min(tries, 30));
}
function halfJitter(tries, low, high) {
  const most = Math.min(high, low * 2 ** Math.min(tries, 30));
  return most / 2 + Math.random() * (most / 2);
}
var retry = [20, 1e3];

// src/dial.ts
var headStart = 300;
var remembered = 24 * 3600 * 1e3;
var Memory = class {
  /** `network` names the network that one is in now. */
  constructor(network) {
    this.network = network;
  }
  network;
  #known = /* @__PURE__ */ new Map();
  /** Puts the one that worked here first. */
  sort(transports) {
    const [name, at] = (this.#known.get(this.#key()) ?? withStorage((storage) => storage.getItem(this.#key())) ?? "").split(" ");
    const best = Date.now() - Number(at) < remembered ? name : void 0;
    return transports.filter((t) => t.available).sort((a, b) => Number(b.name === best) - Number(a.name === best));
  }
  worked(transport) {
    const is = `${transport.name} ${Date.now()}`;
    this.#known.set(this.#key(), is);
    withStorage((storage) => storage.setItem(this.#key(), is));
  }
  #key() {
    return `starling.transport.${this.network()}`;
  }
};
function withStorage(use) {
  try {
    return typeof document === "undefined" ? void 0 : use(localStorage);
  } catch {
    return void 0;
  }
}
function networkType() {
  return globalThis.navigator?.connection?.type ?? "";
}
var nodeHeadStart = 1e3;
var dialWithin = 6e3;
var longStagger = (index) => index === 1 ? nodeHeadStart : index * dialWithin / 2;
var shortStagger = (index) => 125 * index * (index + 1);
function dialAny({ origins: origins2, stagger, shortcut }, transports, memory, push, signal) {
  return race(shortcut ? [...origins2, shortcut] : origins2, (way, i) => way === shortcut ? 0 : stagger(i), (way, stop) => until([stop], dialWithin, async (signal2) => {
    const origin = typeof way === "string" ? way : await way;
    throwIfAborted(signal2);
    return { session: await dial(origin, transports, memory, push, signal2), origin };
  }), signal, (all) => {
    if (signal.aborted) return reasonOf(signal);
    const failures = all.slice(0, origins2.length);
    return failures.every((e) => e instanceof DialError) ? clusterFailure(failures) : failures.at(-1);
  });
}
async function dial(origin, transports, memory, push, signal) {
  const usable = memory.sort(transports);
  if (usable.length === 0) throw lost("no transport is available in this runtime: pass a WebSocket implementation to connect");
  return race(usable, (transport) => transport.waits ?? headStart, async (transport, stop) => {
    const session = new Session(push);
    session.over(await transport.dial(origin, session, stop), transport.name);
    if (!transport.waits) memory.worked(transport);
    return session;
  }, signal, (failures) => {
    const last2 = failures.at(-1);
    return last2 instanceof StarlingError && last2.code !== "unavailable" ? last2 : nodeFailure(origin, failures, signal.aborted);
  });
}
async function race(ways, waits, go, signal, combine) {
  const racers = ways.map((way, index) => ({ way, index, stop: abortController() }));
  const abort = () => racers.forEach(({ stop }) => stop.abort(reasonOf(signal)));
  signal.addEventListener("abort", abort);
  let before;
  try {
    return await Promise.any(racers.map((racer) => before = run(racer, before)));
  } catch (e) {
    throw combine(e.errors);
  } finally {
    signal.removeEventListener("abort", abort);
  }
  async function run({ way, index, stop }, earlier) {
    if (earlier) await Promise.race([pause(waits(way, index), stop.signal), new Promise((failed) => earlier.catch(failed))]);
    const got = await go(way, stop.signal);
    for (const racer of racers) if (racer.stop !== stop) racer.stop.abort(lost("another transport connected first"));
    return got;
  }
}

// src/emitter.ts
var Emitter = class {
  #listeners = /* @__PURE__ */ new Map();
  /** Adds a listener and returns a function that removes it. */
  on(name, listener) {
    const all = this.#listeners.get(name) ?? /* @__PURE__ */ new Set();
    this.#listeners.set(name, all.add(listener));
    return () => void all.delete(listener);
  }
  /** Waits for the next event with this name. If the signal aborts first, it rejects with the signal's reason. */
  once(name, signal) {
    return new Promise((resolve, reject) => {
      throwIfAborted(signal);
      const end = () => {
        off();
        signal?.removeEventListener("abort", abort);
      };
      const abort = () => {
        end();
        reject(reasonOf(signal));
      };
      const off = this.on(name, (value) => {
        end();
        resolve(value);
      });
      signal?.addEventListener("abort", abort);
    });
  }
  /** @internal */
  emit(name, value) {
    for (const listener of [...this.#listeners.get(name) ?? []]) {
      try {
        listener(value);
      } catch (e) {
        reportLater(e);
      }
    }
  }
};
function reportLater(e) {
  queueMicrotask(() => {
    throw e;
  });
}

// src/entrance.ts
var helloWithin = 5e3;
var Entrance = class {
  constructor(options, transports, memory, nearest) {
    this.options = options;
    this.transports = transports;
    this.memory = memory;
    this.nearest = nearest;
  }
  options;
  transports;
  memory;
  nearest;
  #resume = "";
  /** Whether there has ever been a token. */
  #known = false;
  /** The app and user of the first session. */
  #identity;
  /** Accepts only this user, and keeps asking for a token from the start. */
  expect(app, user) {
    this.#identity = JSON.stringify([app, user]);
    this.#known = true;
  }
  /** Has the next session begin with a new token. */
  forget() {
    this.#resume = "";
  }
  /** Has a session go on with a new token, and gets what the next one begins with instead. A guest sends none. */
  async renew(session) {
    const answer = await session.ask({ case: "refresh", value: { token: this.options.getToken && await this.#token() } }, "refreshed");
    this.#resume = answer.value.resumeToken;
  }
  /** Returns a link to the first node that connects and lets the client in. */
  async enter(origins2, push, closing) {
    const { nearest } = this;
    const isLearned = (origin) => nearest && !nearest.given.includes(origin);
    let last2;
    let expired = false;
    for (let left = origins2; left.length > 0; ) {
      throwIfAborted(closing);
      const resume = this.#resume;
      const who = resume ? { resume } : this.options.getToken ? { token: await this.#token() } : { app: this.options.guestOf };
      throwIfAborted(closing);
      const candidates = { origins: left, stagger: nearest ? shortStagger : longStagger, shortcut: last2 ? void 0 : nearest?.shortcut };
      const { session, origin } = await dialAny(candidates, this.transports, this.memory, push, closing).catch((e) => {
        throw left.every(isLearned) ? lost(asError(e).message, e) : e;
      });
      try {
        return { session, origin, welcome: await this.#hello(session, origin, who, closing) };
      } catch (e) {
        const why = session.isOver ? await session.ended : asError(e);
        session.close(why);
        throwIfAborted(closing);
        last2 = why;
        const refused = why.code === "unauthenticated" || why.code === "token_expired";
        if (refused && resume) this.#resume = "";
        else if (why.code === "token_expired" && !expired) expired = true;
        else if (isLearned(origin)) {
          if (final(why)) last2 = lost(why.message, why);
          left = left.filter((other) => other !== origin);
        } else if (why.code === "token_expired") throw new StarlingError("unauthenticated", "getToken returned a token that has expired", { cause: why });
        else if (final(why)) break;
        else left = left.filter((other) => other !== origin);
      }
    }
    throw asError(last2);
  }
  async #hello(session, origin, who, closing) {
    const value = { ...who, device: this.options.device, agent: this.options.agent ?? "starling-js", nearest: this.nearest && origin.startsWith("https:") };
    const answer = await until([closing], helloWithin, (signal) => session.ask({ case: "hello", value }, "welcome", signal));
    const identity = JSON.stringify([answer.value.app, answer.value.user]);
    this.#identity ??= identity;
    if (this.options.getToken && identity !== this.#identity) {
      throw new StarlingError("forbidden", `getToken returned a token for ${identity} instead of ${this.#identity}: connect a new client for each user`);
    }
    this.#resume = answer.value.resumeToken;
    return answer.value;
  }
  /** Returns a new token. `Options.getToken` says which failures are retried. */
  async #token() {
    try {
      const token = String(await this.options.getToken()).trim();
      if (!/^[\w=-]+\.[\w=-]+\.[\w=-]+$/.test(token)) throw asError("the result is not a JWT");
      this.#known = true;
      return token;
    } catch (e) {
      const message = `getToken failed: ${asError(e).message}`;
      const retryable = e instanceof StarlingError ? e.retryable || this.#known && e.code !== "unauthenticated" : this.#known;
      throw new StarlingError(retryable ? "unavailable" : "unauthenticated", message, { retryable, cause: e });
    }
  }
};

// src/event.ts
function hasRead({ read_seq, floor_seq = 0, missed = [] }, seq) {
  return floor_seq <= seq && seq <= read_seq && !missed.some(({ first, last: last2 }) => first <= seq && seq <= last2);
}
var historyVisibilities = [void 0, "all", "joined"];
var set = (value, is) => is ? value : void 0;
function eventOf(room, e) {
  const is = {
    room,
    seq: Number(e.seq),
    user: e.user,
    kind: kinds.of(e.kind),
    type: e.type,
    content: e.content,
    time: new Date(Number(e.tsMs)),
    id: e.clientMsgId,
    msgId: e.msgId,
    removed: e.removed.length > 0,
    uncounted: Number(e.uncounted),
    ...e.detail && detailOf(e.detail),
    ...e.local
  };
  if (e.detail?.conversation) is.conversation = conversationOf(e.detail.conversation);
  if (e.detail?.threadState) is.threadState = threadOf(e.detail.threadState);
  if (e.fold) is.fold = foldOf(is.stream ? { ...e.fold, versions: 0, editedMs: 0n } : e.fold);
  if (e.detail?.sentMs) is.imported = true;
  if (e.detail?.mls) is.encrypted = true;
  return is;
}
function detailOf(d) {
  const all = {
    target: Number(d.targetSeq),
    upto: Number(d.uptoSeq),
    replyTo: Number(d.replyTo),
    thread: Number(d.thread),
    alsoInRoom: d.alsoInRoom,
    mentions: set(d.mentions?.users, !!d.mentions?.users.length),
    everyone: roles.of(d.mentions?.everyone ?? 0),
    here: d.mentions?.here,
    silent: d.silent,
    ttl: d.ttlS,
    subject: d.subject,
    role: roles.of(d.role),
    until: set(new Date(Number(d.untilMs)), d.untilMs !== 0n),
    key: d.key,
    undo: d.undo,
    stream: d.stream && streamOf(d.stream),
    metadata: parse(d.metadata),
    attachments: parse(d.attachments),
    historyVisibility: historyVisibilities[d.visibility],
    users: set(d.users, !!d.users.length),
    forward: d.forward && { room: d.forward.room, seq: Number(d.forward.seq), ...d.forward.user && { user: d.forward.user, time: new Date(Number(d.forward.tsMs)) } }
  };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value));
}
function parse(json) {
  try {
    return json ? JSON.parse(json) : void 0;
  } catch {
    return void 0;
  }
}
function streamOf({ state, attempt, restart, reasoning, data, inputTokens, outputTokens }) {
  return { state: streamStates.of(state) ?? "failed", attempt, restart, reasoning, data, inputTokens, outputTokens };
}
function detailInit(d, conversation) {
  const mentions = d.mentions?.length || d.everyone || d.mentions && d.target ? { users: [...d.mentions ?? []], everyone: roles.value(d.everyone), here: d.here ?? false } : void 0;
  return {
    targetSeq: BigInt(d.target ?? 0),
    uptoSeq: BigInt(d.upto ?? 0),
    replyTo: BigInt(d.replyTo ?? 0),
    thread: BigInt(d.thread ?? 0),
    mentions,
    silent: d.silent,
    ttlS: d.ttl,
    subject: d.subject,
    role: roles.value(d.role),
    untilMs: BigInt(d.until?.getTime() ?? 0),
    key: d.key,
    undo: d.undo,
    conversation,
    alsoInRoom: d.alsoInRoom,
    threadState: d.threadState && { room: d.threadState.room, thread: BigInt(d.threadState.thread), readSeq: BigInt(d.threadState.read) },
    stream: d.stream && { ...d.stream, state: streamStates.value(d.stream.state) },
    metadata: JSON.stringify(d.metadata),
    attachments: set(JSON.stringify(d.attachments), !!d.attachments?.length),
    visibility: historyVisibilities.indexOf(d.historyVisibility),
    forward: d.forward && { room: d.forward.room, seq: BigInt(d.forward.seq), user: d.forward.user, tsMs: BigInt(d.forward.time?.getTime() ?? 0) }
  };
}
function foldOf(f) {
  return {
    versions: f.versions,
    edited: set(new Date(Number(f.editedMs)), f.editedMs !== 0n),
    recalledBy: Number(f.recalledBy),
    pinnedBy: Number(f.pinnedBy),
    gone: f.gone,
    reactions: f.reactions.map(({ key, count, mine }) => ({ key, count, mine })),
    replies: f.replies,
    lastReply: Number(f.lastReply),
    repliers: f.repliers,
    ...f.rootUnavailable && { rootUnavailable: true }
  };
}
function pageOf(room, p) {
  return {
    events: p.events.map((e) => eventOf(room, e)),
    head: Number(p.headSeq),
    epoch: Number(p.epoch),
    more: p.hasMore,
    first: Number(p.firstSeq),
    last: Number(p.lastSeq),
    cut: Number(p.cutSeq),
    unread: Number(p.unreadMessages),
    unreadReplies: Number(p.unreadReplies),
    ...p.stale && { stale: true },
    ...p.seen && { visibility: p.seen.hidden ? "nobody" : p.seen.roomsOnly ? "rooms" : "everyone" }
  };
}
function ackOf(a) {
  return { level: levels.of(a.level) ?? "committed", msgId: a.msgId, seq: Number(a.seq), epoch: Number(a.epoch), time: new Date(Number(a.tsMs)), duplicate: a.duplicate };
}

// src/events.ts
var post = 90 << 10;
function serverSentEvents() {
  return {
    name: "sse",
    available: typeof Response !== "undefined" && "body" in Response.prototype,
    // React Native's fetch cannot stream
    waits: 3e3,
    // it would often win: browsers have a connection for it already
    async dial(origin, listener, signal) {
      const end = abortController();
      const abort = () => end.abort(reasonOf(signal));
      throwIfAborted(signal);
      signal.addEventListener("abort", abort);
      try {
        const answer = await fetch(`${origin}/sse`, { signal: end.signal, cache: "no-store" });
        if (!answer.ok || !answer.body) throw lost(`${origin} returned HTTP ${answer.status}`);
        const events = eventsOf(answer.body);
        const first = await events.next();
        if (first.done || first.value.kind !== "open") throw lost(`${origin} did not open a server-sent events session`);
        const connection = new Posts(`${origin}/sse`, first.value.data, end, listener);
        void connection.hear(events);
        return connection;
      } finally {
        signal.removeEventListener("abort", abort);
      }
    }
  };
}
async function* eventsOf(body) {
  const [reader, text] = [body.getReader(), new TextDecoder()];
  for (let rest = ""; ; ) {
    const { value, done } = await reader.read();
    if (done) return;
    const events = (rest + text.decode(value, { stream: true })).split("\n\n");
    rest = events.pop();
    for (const event of events) yield { kind: /^event: (.*)$/m.exec(event)?.[1] ?? "", data: /^data: (.*)$/m.exec(event)?.[1] ?? "" };
    if (rest.startsWith("data")) yield { kind: "", data: "" };
  }
}
var Posts = class {
  constructor(url, id, end, listener) {
    this.url = url;
    this.id = id;
    this.end = end;
    this.listener = listener;
  }
  url;
  id;
  end;
  listener;
  unsent = 0;
  #waiting = [];
  #posting = false;
  async hear(events) {
    const take = this.listener.stream();
    let last2 = { code: 0, reason: "" };
    try {
      for await (const { kind, data } of events) {
        if (kind === "") take(fromBase64(data));
        if (kind === "ping") this.send(new Uint8Array());
        if (kind === "close") last2 = JSON.parse(data);
      }
    } catch (e) {
      last2.reason ||= String(e);
    }
    this.listener.closed(last2.code, last2.reason);
  }
  send(frame2) {
    this.#waiting.push(frame2);
    this.unsent += frame2.length;
    if (!this.#posting) void this.#post();
  }
  async #post() {
    this.#posting = true;
    await void 0;
    while (this.#waiting.length > 0 && !this.end.signal.aborted) {
      let [text, bytes] = ["", 0];
      while (this.#waiting[0] && bytes + this.#waiting[0].length <= post) {
        const frame2 = this.#waiting.shift();
        bytes += frame2.length;
        for (const byte of frame2) text += String.fromCharCode(byte);
      }
      try {
        const answer = await fetch(this.url, { method: "POST", body: `${this.id} ${btoa(text)}`, signal: this.end.signal });
        if (!answer.ok) throw lost(`POST returned HTTP ${answer.status}`);
      } catch (e) {
        this.end.abort(e);
      }
      this.unsent -= bytes;
    }
    this.#posting = false;
  }
  close() {
    this.end.abort(lost("closed by the client"));
  }
};

// node_modules/@noble/hashes/_u64.js
var fromNumH = (n) => n / 2 ** 32 | 0;
var fromNumL = (n) => n >>> 0;
function setU64FromNum(view, byteOffset, n, isLE) {
  const h = fromNumH(n);
  const l = fromNumL(n);
  view.setUint32(byteOffset, isLE ? l : h, isLE);
  view.setUint32(byteOffset + 4, isLE ? h : l, isLE);
}

// node_modules/@noble/hashes/utils.js
function isBytes(a) {
  return a instanceof Uint8Array || ArrayBuffer.isView(a) && a.constructor.name === "Uint8Array" && "BYTES_PER_ELEMENT" in a && a.BYTES_PER_ELEMENT === 1;
}
var atitle = (title) => title ? `"${title}" ` : "";
function anumber(n, title = "") {
  if (typeof n !== "number")
    throw new TypeError(atitle(title) + "expected number, got " + typeof n);
  if (!Number.isSafeInteger(n) || n < 0)
    throw new RangeError(atitle(title) + "expected integer >= 0, got " + n);
  return n;
}
function abool(value, title = "") {
  if (typeof value !== "boolean")
    throw new TypeError(atitle(title) + "expected boolean, got type=" + typeof value);
  return value;
}
function abytes(value, length, title = "") {
  if (isBytes(value) && (length === void 0 || value.length === length))
    return value;
  if (length !== void 0)
    anumber(length, "length");
  const bytes = isBytes(value);
  const ofLen = length !== void 0 ? ` of length ${length}` : "";
  const got = bytes ? `length=${value.length}` : `type=${typeof value}`;
  const message = atitle(title) + "expected Uint8Array" + ofLen + ", got " + got;
  if (!bytes)
    throw new TypeError(message);
  throw new RangeError(message);
}
function aexists(instance, checkFinished = true) {
  if (checkFinished !== true && checkFinished !== false)
    throw new TypeError('"checkFinished" expected boolean, got type=' + typeof checkFinished);
  if (instance.destroyed)
    throw new Error("hash was destroyed");
  if (checkFinished && instance.finished)
    throw new Error("digest() was already called");
}
function aoutput(out, instance) {
  abytes(out, void 0, "output");
  const min = instance.outputLen;
  if (!(out.length >= min)) {
    throw new RangeError('"output" expected length >= ' + min);
  }
}
function createView(arr) {
  return new DataView(arr.buffer, arr.byteOffset, arr.byteLength);
}

// node_modules/@noble/hashes/_md.js
var HashMD = class {
  blockLen;
  outputLen;
  canXOF = false;
  padOffset;
  isLE;
  // For partial updates less than block size
  buffer;
  view;
  finished = false;
  length = 0;
  pos = 0;
  destroyed = false;
  constructor(blockLen, outputLen, padOffset, isLE) {
    anumber(blockLen, "blockLen");
    anumber(outputLen, "outputLen");
    anumber(padOffset, "padOffset");
    abool(isLE, "isLE");
    this.blockLen = blockLen;
    this.outputLen = outputLen;
    this.padOffset = padOffset;
    this.isLE = isLE;
    this.buffer = new Uint8Array(blockLen);
    this.view = createView(this.buffer);
  }
  update(data) {
    aexists(this);
    abytes(data);
    const { view, buffer, blockLen } = this;
    const len = data.length;
    let processed = false;
    for (let pos = 0; pos < len; ) {
      const take = Math.min(blockLen - this.pos, len - pos);
      if (take === blockLen) {
        if (len - pos < 2 * blockLen && data.byteLength - pos >= blockLen) {
          buffer.set(len === blockLen ? data : data.subarray(pos, pos + blockLen));
          this.process(view, 0);
          buffer.fill(0);
          pos += blockLen;
          processed = true;
          continue;
        }
        const dataView = createView(data);
        for (; blockLen <= len - pos; pos += blockLen)
          this.process(dataView, pos);
        processed = true;
        continue;
      }
      buffer.set(pos === 0 && take === len ? data : data.subarray(pos, pos + take), this.pos);
      this.pos += take;
      pos += take;
      if (this.pos === blockLen) {
        this.process(view, 0);
        this.pos = 0;
        processed = true;
      }
    }
    this.length += data.length;
    if (processed)
      this.roundClean();
    return this;
  }
  digestInto(out) {
    aexists(this);
    aoutput(out, this);
    this.finished = true;
    const { buffer, view, blockLen, isLE } = this;
    let { pos } = this;
    buffer[pos++] = 128;
    buffer.fill(0, pos);
    if (this.padOffset > blockLen - pos) {
      this.process(view, 0);
      buffer.fill(0);
    }
    setU64FromNum(view, blockLen - 8, this.length * 8, isLE);
    this.process(view, 0);
    this.roundClean();
    const len = this.outputLen;
    const outLen = len / 4;
    const state = this.get();
    if (len % 4 || outLen > state.length)
      throw new Error("invalid outputLen");
    for (let i = 0, p = 0; i < outLen; i++, p += 4) {
      const w = state[i];
      if (isLE) {
        out[p] = w;
        out[p + 1] = w >>> 8;
        out[p + 2] = w >>> 16;
        out[p + 3] = w >>> 24;
      } else {
        out[p] = w >>> 24;
        out[p + 1] = w >>> 16;
        out[p + 2] = w >>> 8;
        out[p + 3] = w;
      }
    }
  }
  digest() {
    const { buffer, outputLen } = this;
    this.digestInto(buffer);
    const res = buffer.slice(0, outputLen);
    this.destroy();
    return res;
  }
  _cloneIntoMeta(to) {
    const { buffer, length, finished, destroyed, pos } = this;
    to.destroyed = destroyed;
    to.finished = finished;
    to.length = length;
    to.pos = pos;
    if (pos)
      to.buffer.set(buffer);
    return to;
  }
  clone() {
    return this._cloneInto();
  }
};
function _primeRoots(out, fn, check) {
  let h = 0;
  for (let p = 2, i = 0; i < out.length; p++) {
    let d = 2;
    while (p % d)
      d++;
    if (d === p) {
      const w = fn(p) % 1 * 2 ** 32 | 0;
      out[i++] = w;
      h = (h << 5) - h + w | 0;
    }
  }
  if (h !== check)
    throw new Error("invalid SHA2 constants");
  return out;
}
var SHA256_IV = /* @__PURE__ */ _primeRoots(
  /* @__PURE__ */ new Uint32Array(8),
  Math.sqrt,
  -1516613119
);

// node_modules/@noble/hashes/sha2.js
var SHA256_K = /* @__PURE__ */ _primeRoots(
  /* @__PURE__ */ new Int32Array(64),
  Math.cbrt,
  -366505483
);
var SHA256_W = /* @__PURE__ */ new Int32Array(/* @__PURE__ */ new ArrayBuffer(64));
function sha256Compress(S, W) {
  let A = S[0], B = S[1], C = S[2], D = S[3], E = S[4], F = S[5], G = S[6], H = S[7];
  let T1 = 0, T2 = 0;
  for (let i = 0; i < 64; i += 2) {
    const j = i & 15;
    let w0 = W[j];
    if (i >= 16) {
      const W15 = W[j + 1 & 15], W2 = W[j + 14 & 15];
      w0 = (w0 + ((W15 >>> 7 | W15 << 25) ^ (W15 >>> 18 | W15 << 14) ^ W15 >>> 3) | 0) + (W[j + 9 & 15] + ((W2 >>> 17 | W2 << 15) ^ (W2 >>> 19 | W2 << 13) ^ W2 >>> 10) | 0) | 0;
      W[j] = w0;
    }
    T1 = ((H + SHA256_K[i] | 0) + w0 | 0) + (G ^ E & (F ^ G)) | 0;
    T1 = T1 + ((E >>> 6 | E << 26) ^ (E >>> 11 | E << 21) ^ (E >>> 25 | E << 7)) | 0;
    T2 = ((A >>> 2 | A << 30) ^ (A >>> 13 | A << 19) ^ (A >>> 22 | A << 10)) + (A & B ^ C & (A ^ B)) | 0;
    H = G;
    G = F;
    F = E;
    E = D + T1 | 0;
    D = C;
    C = B;
    B = A;
    A = T1 + T2 | 0;
    const j1 = i + 1 & 15;
    let w1 = W[j1];
    if (i >= 16) {
      const W15 = W[j1 + 1 & 15], W2 = W[j1 + 14 & 15];
      w1 = (w1 + ((W15 >>> 7 | W15 << 25) ^ (W15 >>> 18 | W15 << 14) ^ W15 >>> 3) | 0) + (W[j1 + 9 & 15] + ((W2 >>> 17 | W2 << 15) ^ (W2 >>> 19 | W2 << 13) ^ W2 >>> 10) | 0) | 0;
      W[j1] = w1;
    }
    T1 = ((H + SHA256_K[i + 1] | 0) + w1 | 0) + (G ^ E & (F ^ G)) | 0;
    T1 = T1 + ((E >>> 6 | E << 26) ^ (E >>> 11 | E << 21) ^ (E >>> 25 | E << 7)) | 0;
    T2 = ((A >>> 2 | A << 30) ^ (A >>> 13 | A << 19) ^ (A >>> 22 | A << 10)) + (A & B ^ C & (A ^ B)) | 0;
    H = G;
    G = F;
    F = E;
    E = D + T1 | 0;
    D = C;
    C = B;
    B = A;
    A = T1 + T2 | 0;
  }
  S[0] = A + S[0] | 0;
  S[1] = B + S[1] | 0;
  S[2] = C + S[2] | 0;
  S[3] = D + S[3] | 0;
  S[4] = E + S[4] | 0;
  S[5] = F + S[5] | 0;
  S[6] = G + S[6] | 0;
  S[7] = H + S[7] | 0;
}
var SHA2_32B = class extends HashMD {
  // Chaining value in one Int32Array(8), updated in place by the shared sha256Compress().
  S;
  constructor(outputLen, IV) {
    super(64, outputLen, 8, false);
    const S = new Int32Array(8);
    S.set(IV);
    this.S = S;
  }
  get() {
    return this.S;
  }
  _cloneInto(to) {
    (to ||= new this.constructor()).S.set(this.S);
    return this._cloneIntoMeta(to);
  }
  process(view, offset) {
    for (let i = 0; i < 16; i++, offset += 4)
      SHA256_W[i] = view.getInt32(offset, false);
    sha256Compress(this.S, SHA256_W);
  }
  roundClean() {
    for (let i = 0; i < 16; i++)
      SHA256_W[i] = 0;
  }
  destroy() {
    this.destroyed = true;
    this.buffer.fill(0);
    for (let i = 0; i < 8; i++)
      this.S[i] = 0;
  }
};
var _SHA256 = class extends SHA2_32B {
  constructor() {
    super(32, SHA256_IV);
  }
};

// src/file.ts
var part = [128 << 10, 8 << 20];
var quick = 500;
var away = 10;
var partType = "application/offset+octet-stream";
async function upload(client, room, content, { name, progress, signal }) {
  const id = await sha256(content, signal);
  const is = [room, name ?? content.name ?? "", String(content.size), id, content.type];
  const begin = () => client.query("upload.begin", is, signal);
  let to = await begin();
  for (let [at, bytes, tries] = [-1, part[0], 0]; at < content.size; ) {
    const began = Date.now();
    try {
      at = await atCurrentNode(client, signal, async (stop) => tus(await client.at(to.url, stop), at, at < 0 ? void 0 : content.slice(at, at + bytes, partType), stop));
      if (Date.now() - began < quick) bytes = Math.min(bytes * 2, part[1]);
      tries = 0;
      progress?.(at);
    } catch (e) {
      throwIfAborted(signal);
      const why = asError(e);
      if (!why.retryable && why.code !== "conflict") throw why;
      at = -1;
      await pause(Math.max(why.retryAfterMs, halfJitter(tries, ...retry)), signal);
      if (++tries % away === 0) to = await begin();
    }
  }
  const { url, thumbnail, until_ms, ...file } = await client.query("files.show", [room, id], signal);
  return file;
}
async function atCurrentNode(client, signal, transfer) {
  for (; ; ) {
    const [{ id }, moved] = [client.node, abortController()];
    const off = client.on("node", (node) => node.id !== id && moved.abort());
    try {
      return await until([signal, moved.signal], Infinity, transfer);
    } catch (e) {
      if (!moved.signal.aborted) throw e;
    } finally {
      off();
    }
  }
}
async function sha256(content, signal) {
  const hash = new _SHA256();
  for (let at = 0; at < content.size; at += part[1]) {
    throwIfAborted(signal);
    hash.update(await bytesOf(content.slice(at, at + part[1])));
  }
  return Array.from(hash.digest(), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
async function tus(url, at, next, signal) {
  const headers = { "Tus-Resumable": "1.0.0", ...next && { "Upload-Offset": String(at), "Content-Type": partType } };
  const answer = await fetch(url, { method: next ? "PATCH" : "HEAD", headers, body: next ?? null, signal: signal ?? null });
  if (answer.ok) return Number(answer.headers.get("Upload-Offset"));
  const why = await answer.json().catch(() => ({}));
  const refused = answer.status === 403 || answer.status === 404;
  throw new StarlingError(why.code ?? (refused ? "forbidden" : "unavailable"), why.message ?? `the node returned HTTP ${answer.status}`, {
    retryable: why.code ? why.retryable : !refused,
    retryAfterMs: why.retry_after_ms,
    limit: why.limit,
    quota: why.quota,
    reason: why.reason
  });
}

// src/knownnodes.ts
var nodesLife = 30 * 24 * 3600 * 1e3;
var earlyFallbacks = 2;
var originOf = (address) => `https://${address}`.replace(/:443$/, "");
var nodesKey = (given) => `starling.nodes.${given}`;
function parseNodes(text) {
  try {
    const known = JSON.parse(text);
    const current = known.version === 1 && Date.now() - known.saved_ms < nodesLife;
    return current && Array.isArray(known.nodes) ? known : void 0;
  } catch {
    return void 0;
  }
}
function dialOrder(given, known) {
  if (!known) return given;
  const [last2, nodes] = [originOf(known.last), known.nodes.map(originOf)];
  return [.../* @__PURE__ */ new Set([last2, ...nodes.slice(0, given.includes(last2) ? 0 : earlyFallbacks), ...given, ...nodes])];
}

// src/keeper.ts
var reconnect = [50, 1e4];
var pongWithin = 3e3;
var midFrameGrace = 3;
var Keeper = class extends Emitter {
  constructor(origins2, entrance, heartbeat2) {
    super();
    this.origins = origins2;
    this.entrance = entrance;
    this.heartbeat = heartbeat2;
  }
  origins;
  entrance;
  heartbeat;
  /** The session in service. */
  link;
  #closing = abortController();
  /** Aborts at a suspension or at the end. `resume` replaces it. */
  #active = abortController();
  /** Connected to already, to go on with when the link ends. */
  #next;
  #moving;
  /** The origin of the last link, if its connection was lost. */
  #failed;
  #nextBeat;
  /** Runs until there is no hope, or it is closed. `known`: the configuration is known to work. */
  async run(known = false) {
    const { nearest } = this.entrance;
    const network = nearest && globalThis.navigator?.connection;
    const wake = () => {
      nearest?.wake();
      if (this.link) this.ping().catch(() => {
      });
    };
    globalThis.addEventListener?.("online", wake);
    network?.addEventListener?.("change", wake);
    if (nearest) await nearest.stored;
    let why;
    for (let tries = 0; !this.#closing.signal.aborted; tries++) {
      const active = this.#active.signal;
      try {
        throwIfAborted(active);
        const link = this.#next ?? await this.#enter(this.#order());
        known = true;
        const since = Date.now();
        this.#next = void 0;
        if (active.aborted) link.session.close(asError(reasonOf(active)));
        const end = await (active.aborted ? link.session.ended : this.#serve(link));
        if (active.aborted || final(end)) throw end;
        if (end.code === "unavailable") this.#failed = link.origin;
        if (Date.now() - since > reconnect[1]) tries = 0;
        if (!this.#next) await this.#pause(tries, end);
      } catch (e) {
        if (active.aborted) {
          if (this.suspended) await this.once("resume", this.#closing.signal).catch(() => {
          });
          tries = -1;
          continue;
        }
        why = asError(e);
        if (final(why)) break;
        if (!known && why instanceof DialError && why.untrusted) break;
        this.emit("retry", { error: why, first: !known && tries === 0 });
        await this.#pause(tries, why);
      }
    }
    globalThis.removeEventListener?.("online", wake);
    network?.removeEventListener?.("change", wake);
    this.#closing.abort(why);
    this.emit("end", asError(reasonOf(this.#closing.signal)));
  }
  close() {
    const why = new StarlingError("closed", "the client was closed");
    this.#closing.abort(why);
    this.#disconnect(why);
  }
  get suspended() {
    return this.#active.signal.aborted && !this.#closing.signal.aborted;
  }
  /** Closes the connection, and opens none until `resume`. */
  suspend() {
    this.#disconnect(new StarlingError("unavailable", "the client is suspended", { retryable: true }));
  }
  resume() {
    if (!this.suspended) return;
    this.#active = abortController();
    this.emit("resume", void 0);
  }
  #disconnect(why) {
    this.#active.abort(why);
    this.link?.session.close(why);
    this.#next?.session.close(why);
    this.#next = void 0;
  }
  #order() {
    return this.entrance.nearest?.order(this.#failed) ?? this.origins;
  }
  #enter(origins2) {
    return this.entrance.enter(origins2, (body, session) => {
      if (body.case === "goaway") void this.#move(session, body.value);
      else if (body.case === "expiring") void this.#renew(session);
      else this.emit("push", body);
    }, this.#active.signal);
  }
  /** Waits before the next try; not when the device has a network again. */
  async #pause(tries, why) {
    const wake = abortController();
    const online = () => wake.abort();
    globalThis.addEventListener?.("online", online);
    const ms = why.retryAfterMs + fullJitter(tries, ...reconnect);
    await until([wake.signal, this.#active.signal], Infinity, (signal) => pause(ms, signal)).catch(() => {
    });
    globalThis.removeEventListener?.("online", online);
  }
  async #serve(link) {
    this.link = link;
    this.#failed = void 0;
    void this.entrance.nearest?.run(link, (origin) => this.#handOver(link.session, [origin]));
    this.emit("up", link);
    this.#beat(link.session);
    const why = await link.session.ended;
    clearTimeout(this.#nextBeat);
    this.link = void 0;
    if (why.code === "conflict" || why.code === "token_expired") this.entrance.forget();
    this.emit("down", { briefly: this.#next !== void 0 || this.#closing.signal.aborted });
    return why;
  }
  /** Follows a node's wish: connects elsewhere within the time that it gave, and only then leaves. */
  async #move(session, { alternates, afterMinMs, afterMaxMs, search }) {
    const wait = () => pause(afterMinMs + Math.random() * Math.max(0, afterMaxMs - afterMinMs), this.#active.signal).catch(() => {
    });
    if (search) return wait().then(() => this.entrance.nearest?.wake());
    if (this.#moving === session) return;
    this.#moving = session;
    const from = this.link?.origin;
    const others = [.../* @__PURE__ */ new Set([...alternates.map(originOf), ...this.#order()])].filter((origin) => origin !== from);
    await wait();
    for (let tries = 0; !session.isOver; tries++) {
      try {
        await this.#handOver(session, others.length > 0 ? others : this.origins);
      } catch (e) {
        await this.#pause(tries, asError(e));
      }
    }
  }
  /** Ends a session once another node has let the client in. */
  async #handOver(session, origins2) {
    const next = await this.#enter(origins2);
    if (session.isOver) return next.session.close(new StarlingError("closed", "the connection is no longer needed"));
    this.#next = next;
    session.close(new StarlingError("shutting_down", "the session has moved to another node", { retryable: true }));
  }
  /** Says something if one of the two was silent for a while: nodes give up who says nothing, however much they hear. */
  #beat(session) {
    const idle = Math.max(0, Date.now() - Math.min(session.heard, session.spoke));
    const due = idle >= this.heartbeat;
    if (due) this.ping().catch(() => {
    });
    this.#nextBeat = setTimeout(() => this.#beat(session), this.heartbeat - (due ? 0 : idle));
  }
  /** Returns how many milliseconds the node takes to answer. If it is silent, its session ends, and the next one begins. */
  async ping() {
    const { session } = await this.reach();
    const began = performance.now();
    let heard = session.heard;
    let silent = 0;
    const watch = setInterval(() => {
      if (heard !== session.heard) silent = 0;
      else if (!session.midFrame || silent++ === midFrameGrace) session.close(lost(`no response within ${pongWithin} ms`));
      heard = session.heard;
    }, pongWithin);
    try {
      await session.ask({ case: "ping", value: {} }, "pong");
      return performance.now() - began;
    } catch (e) {
      session.close(asError(e));
      throw e;
    } finally {
      clearInterval(watch);
    }
  }
  /** Gives the session a new token, and tries until it has one: without, it ends with the old one. */
  async #renew(session) {
    for (let tries = 0; !session.isOver; tries++) {
      try {
        return await this.entrance.renew(session);
      } catch (e) {
        await this.#pause(tries, asError(e));
      }
    }
  }
  /** Asks one node after the other until one answers. The request must be one that may be carried out twice. */
  async ask(request, kind, signal) {
    for (let tries = 0; ; tries++) {
      const link = await this.reach(signal);
      try {
        return await link.session.ask(request, kind, signal);
      } catch (e) {
        throwIfAborted(signal);
        throwIfAborted(this.#closing.signal);
        if (!asError(e).retryable || asError(e).quota.startsWith("function_")) throw e;
        await pause(Math.max(asError(e).retryAfterMs, halfJitter(tries, ...retry)), signal);
      }
    }
  }
  /** Returns the link, as soon as there is one. */
  async reach(signal) {
    return this.link ?? until([signal, this.#closing.signal], Infinity, (either) => this.once("up", either));
  }
};

// src/probe.ts
var measureRequests = 3;
var measureTimeout = 3e3;
var maxProbes = 16;
var unreachable = -1;
async function probe(url, signal) {
  const began = performance.now();
  const healthy = url.startsWith("https:") && (await fetch(url, { signal, credentials: "omit", redirect: "error" })).status === 204;
  if (!healthy) throw lost(url);
  return performance.now() - began;
}
async function measure(url, signal) {
  let least = Infinity;
  for (let i = 0; i < measureRequests; i++) least = Math.min(least, await probe(url, signal));
  return least;
}
async function measureAll(urls, enough, ended) {
  const times = {};
  const found = abortController();
  await until([ended, found.signal], measureTimeout, (signal) => Promise.all(urls.slice(0, maxProbes).map(async (url) => {
    const ms = await measure(url, signal).catch(() => unreachable);
    if (!found.signal.aborted) times[url] = ms;
    if (ms !== unreachable && ms < enough) found.abort();
  })));
  return times;
}

// src/nearest.ts
var maxSearchSteps = 16;
var maxKnownNodes = 16;
var clearGain = 4;
var stepTimeout = 1e4;
var searchRetryDelay = 6e4;
var minSearchDelay = 1e3;
var maxSearchDelay = 24 * 3600 * 1e3;
var Nearest = class {
  /** `given` are the configured origins. */
  constructor(given, options) {
    this.given = given;
    this.options = options;
    this.#enqueue(async (storage) => {
      this.#known = parseNodes(await storage.getItem(nodesKey(given)));
    });
  }
  given;
  options;
  /** Resolves when all reads and writes of the storage so far have ended. */
  stored = Promise.resolve();
  #known;
  #wake = abortController();
  /** Returns the origins to try. One that has just failed comes last, unless it is the only configured one. */
  order(failed) {
    const isLast = (origin) => Number(origin === failed && origin !== this.given.join());
    return [...dialOrder(this.given, this.#known)].sort((a, b) => isLast(a) - isLast(b));
  }
  /** {@link Options.shortcut}, until a node has given advice. */
  get shortcut() {
    return this.#known ? void 0 : this.options.shortcut;
  }
  /** Searches again now, or after the running search. */
  wake() {
    this.#wake.abort();
  }
  /** Searches whenever that is due, until the link ends. */
  async run(link, move) {
    const ended = abortController();
    void link.session.ended.then((why) => ended.abort(why));
    while (link.origin.startsWith("https:") && !link.session.isOver) {
      this.#wake = abortController();
      const signals = [this.#wake.signal, ended.signal];
      const delay = await this.#search(link, move, ended.signal).catch((e) => asError(e).retryable && searchRetryDelay);
      if (!delay) return;
      await until(signals, Infinity, (signal) => pause(delay, signal)).catch(() => {
      });
    }
  }
  /** Follows the node's advice, and returns the milliseconds until the next search. */
  async #search({ session, origin }, move, ended) {
    const address = origin.replace("https://", "") + (/:\d+$/.test(origin) ? "" : ":443");
    let rtt = Infinity;
    let probes;
    const timedAsk = async (request, kind) => {
      const began = performance.now();
      const answer = await until([], stepTimeout, (signal) => session.ask(request, kind, signal));
      rtt = Math.min(rtt, performance.now() - began);
      return answer;
    };
    await timedAsk({ case: "ping", value: {} }, "pong");
    for (let step = 0; step < maxSearchSteps; step++) {
      const report = JSON.stringify({ state: this.#known?.state ?? "", address, rtt_ms: rtt, probes });
      const { value } = await timedAsk({ case: "query", value: { what: "nodes.nearest", args: [report] } }, "answer");
      const advice = JSON.parse(decodeUtf8(value.json));
      this.#known = { version: 1, saved_ms: Date.now(), last: address, nodes: advice.nodes?.slice(0, maxKnownNodes) ?? [], state: advice.state ?? "" };
      this.#enqueue((storage) => storage.setItem(nodesKey(this.given), JSON.stringify(this.#known)));
      probes = void 0;
      if (advice.probe?.length) probes = await measureAll(advice.probe, rtt / clearGain, ended);
      else if (advice.move) await move(originOf(advice.move)).catch(() => {
      });
      else return Math.min(maxSearchDelay, Math.max(minSearchDelay, advice.again_ms ?? 0));
    }
    return searchRetryDelay;
  }
  #enqueue(operation) {
    const storage = this.options.storage ?? withStorage((local) => local);
    this.stored = this.stored.then(() => storage && operation(storage)).catch((cause) => {
      queueMicrotask(() => this.options.onStorageError?.(new StarlingError("internal", `cannot store or read the nodes: ${asError(cause).message}`, { cause })));
    });
  }
};

// src/options.ts
function origins({ servers, getToken, guestOf }) {
  if (!getToken && !guestOf) throw new StarlingError("bad_request", "connect requires getToken or guestOf");
  const all = typeof servers === "string" ? [servers] : servers;
  if (all.length === 0) throw new StarlingError("bad_request", "connect requires at least one address in servers");
  return all.map((server) => {
    try {
      return new URL(server.includes("://") ? server.replace(/^ws/, "http") : `https://${server}`).origin;
    } catch (cause) {
      throw new StarlingError("bad_request", `invalid server ${JSON.stringify(server)}: must be host:port or a URL`, { cause });
    }
  });
}

// src/outbox.ts
var Outbox = class {
  /** `settled` is told of each message that has its end. */
  constructor(settled) {
    this.settled = settled;
  }
  settled;
  #lanes = /* @__PURE__ */ new Map();
  #session;
  #attempt = 0;
  #place = 0;
  #most = 1;
  /** The number of unfinished messages. */
  size = 0;
  /** The messages without an end, of one room or of all, in the order in which they were sent. */
  messages(room) {
    return [...this.#lanes].filter(([name]) => room === void 0 || name === room).flatMap(([, l]) => [...l.accepted, ...l.open]).sort((a, b) => a.place - b.place).map((s) => s.message);
  }
  /** `maybe`: an earlier client may have sent it. */
  add(message, maybe = false) {
    let lane = this.#lanes.get(message.room);
    if (!lane) {
      lane = { attempt: this.#attempt, open: [], next: 0, accepted: /* @__PURE__ */ new Set(), calls: 0, held: false, delay: 0, failures: 0 };
      this.#lanes.set(message.room, lane);
    }
    this.size++;
    const send = { place: ++this.#place, message, calling: false, maybe };
    lane.open.push(send);
    this.#pump(lane);
    this.#offerCancel(lane, send);
  }
  /** Gives it a session, of whose calls so many may be open, or takes it away once it is over. */
  use(session, most = 1) {
    [this.#session, this.#most] = [session, most];
    if (!session) return;
    for (const lane of this.#lanes.values()) {
      lane.open = [...lane.accepted, ...lane.open].sort((a, b) => a.place - b.place);
      lane.accepted.clear();
      this.#restart(lane);
    }
  }
  /** Gives all up. Stores keep them. */
  close() {
    this.#session = void 0;
    for (const lane of this.#lanes.values()) clearTimeout(lane.timer);
    const why = new StarlingError("closed", "the client was closed");
    for (const message of this.messages()) message.failed(why);
    this.#lanes.clear();
  }
  #pump(lane) {
    const session = this.#session;
    while (session && !session.isOver && !lane.held && lane.calls < this.#most) {
      const send = lane.open[lane.next];
      if (!send) return;
      lane.next++;
      lane.calls++;
      send.calling = true;
      send.slowed = false;
      session.call(send.message.attempt(lane.attempt), (error, answer) => {
        if (send.calling) {
          lane.calls--;
          send.calling = false;
        } else if (error?.retryable) {
          return;
        }
        if (error) this.#failed(lane, send, error);
        else if (answer.case === "ack") this.#acked(lane, send, ackOf(answer.value));
        else this.#settle(lane, send, () => send.message.failed(new StarlingError("protocol_error", `unexpected response to a send: ${answer.case}`)));
        this.#rest(lane);
      });
      if (send.calling) send.message.waits();
    }
  }
  #acked(lane, send, ack) {
    lane.failures = 0;
    if (ack.level !== "accepted") return this.#settle(lane, send, () => send.message.acked(ack));
    this.#shut(lane, send);
    lane.accepted.add(send);
    if (send.message.state === "pending") send.message.acked(ack);
  }
  #failed(lane, send, error) {
    send.maybe ||= error.unknown;
    if (!error.retryable) {
      const end = send.maybe && !error.unknown && !certain.has(error.code) ? new StarlingError("unavailable", `outcome unknown: an earlier attempt may have succeeded: ${error.message}`, { cause: error }) : error;
      return this.#settle(lane, send, () => send.message.failed(end));
    }
    send.slowed = error.reason === "slow_mode";
    if (!lane.held) {
      lane.held = true;
      lane.delay = halfJitter(lane.failures++, ...retry);
    }
    lane.delay = Math.max(lane.delay, error.retryAfterMs);
  }
  /** Looks after a lane when a try has ended. */
  #rest(lane) {
    if (!lane.held) return this.#pump(lane);
    if (lane.calls > 0 || lane.timer !== void 0) return;
    lane.timer = setTimeout(() => this.#restart(lane), lane.delay);
    if (!lane.open.some((send) => send.slowed)) return;
    lane.retryAt = Date.now() + lane.delay;
    for (const send of [...lane.open]) this.#offerCancel(lane, send);
  }
  /** Reports the wait for slow mode to a message that no node has, and that can therefore be given up. */
  #offerCancel(lane, send) {
    const { message } = send;
    if (!lane.retryAt || message.state !== "pending" || send.maybe && !send.slowed) return;
    message.waits(lane.retryAt, () => {
      this.#settle(lane, send, () => message.failed(new StarlingError("closed", "cancelled", { reason: "cancelled" })));
      if (lane.retryAt && !lane.open.some((other) => other.slowed || other.message.event.kind === "message")) this.#restart(lane);
    });
  }
  #restart(lane) {
    clearTimeout(lane.timer);
    lane.timer = void 0;
    Object.assign(lane, { held: false, retryAt: void 0, next: 0, attempt: ++this.#attempt });
    this.#pump(lane);
  }
  #settle(lane, send, tell) {
    this.#shut(lane, send);
    lane.accepted.delete(send);
    if (lane.open.length + lane.accepted.size === 0 && lane.calls === 0) this.#lanes.delete(send.message.room);
    this.size--;
    this.settled(send.message);
    tell();
  }
  /** Takes a send out of those that are open. */
  #shut(lane, send) {
    const i = lane.open.indexOf(send);
    if (i < 0) return;
    lane.open.splice(i, 1);
    if (i < lane.next) lane.next--;
  }
};
var certain = /* @__PURE__ */ new Set(["bad_request", "too_large", "conflict", "exists"]);

// src/outgoing.ts
var Outgoing = class {
  /** @internal */
  constructor(id, room, user, body, at, stored, tell) {
    this.id = id;
    this.room = room;
    this.body = body;
    this.tell = tell;
    this.stored = stored;
    const says = body.case === "publish" ? body.value : create(EventSchema, { kind: kinds.value("create") });
    this.event = eventOf(room, create(EventSchema, { user, kind: says.kind, type: says.type, content: says.content, detail: says.detail, clientMsgId: id, tsMs: BigInt(at) }));
    this.committed = new Promise((resolve, reject) => {
      [this.#resolve, this.#reject] = [resolve, reject];
    });
    this.committed.catch(() => {
    });
  }
  id;
  room;
  body;
  tell;
  /** The current state. The room's `outgoing` event reports each change. */
  state = "pending";
  /** Why the message failed. If `error.unknown` is true, you can send it again with the same ID. */
  error;
  /** The latest acknowledgement. */
  ack;
  /**
   * While the room's slow mode makes the message wait: when the client sends it again, in Unix milliseconds. The room's
   * `outgoing` event reports each change.
   */
  retryAt;
  /** Resolves when the message is committed, or rejects with a {@link StarlingError}. Awaiting it is optional. */
  committed;
  /**
   * Resolves with true once the message is in the client's storage, from where it is sent even after a crash. It
   * resolves with false if the client has no storage, or if that failed.
   */
  stored;
  /**
   * The message as a room event. Its `seq` is 0 until the message is committed, and its `uncounted` stays 0. For
   * {@link Room.markRead}, prefer the event from the room: nodes correct the count only in conversation lists, from 0.5.0.
   */
  event;
  #cancel;
  #resolve;
  #reject;
  /**
   * Gives up a message that has a {@link retryAt}, and returns whether it had one. The message then fails with the code
   * `closed` and the reason `cancelled`.
   */
  cancel() {
    const cancel = this.#cancel;
    cancel?.();
    return !!cancel;
  }
  /** @internal Begins a wait for slow mode, or without arguments ends it. */
  waits(retryAt, cancel) {
    if (retryAt === this.retryAt) return;
    this.retryAt = retryAt;
    this.#cancel = cancel;
    this.tell(this);
  }
  /** @internal */
  attempt(attempt) {
    this.body.value.attempt = attempt;
    return this.body;
  }
  /** @internal */
  acked(ack) {
    this.ack = ack;
    this.state = ack.level === "accepted" ? "accepted" : "committed";
    if (this.state === "committed") {
      [this.event.seq, this.event.msgId, this.event.time] = [ack.seq, ack.msgId, ack.time];
      this.#resolve(ack);
    }
    this.tell(this);
  }
  /** @internal */
  failed(error) {
    [this.state, this.error] = ["failed", error];
    this.retryAt = this.#cancel = void 0;
    this.#reject(error);
    this.tell(this);
  }
};
function sendable(room, id, draft, conversation) {
  const { kind = "message", type = "", content = "", level = "accepted", actAs = "", ...detail } = draft;
  return frame({ case: "publish", value: { room, clientMsgId: id, kind: kinds.value(kind), type, content, actAs, ack: levels.value(level), detail: detailInit(detail, conversation) } });
}
function creation(room, id, access) {
  return frame({ case: "create", value: { room, clientMsgId: id, access: accesses.value(access) } });
}
function frame(body) {
  return create(FrameSchema, { body }).body;
}
var freeze = (body) => toBinary(FrameSchema, create(FrameSchema, { body }));
function thaw(bytes) {
  const { body } = fromBinary(FrameSchema, bytes);
  if (body.case !== "publish" && body.case !== "create") throw new Error("it is damaged");
  return body;
}

// src/storage.ts
var prefix = "starling.outbox.";
var KeyValueStore = class {
  #storage;
  #last = Promise.resolve();
  constructor(storage) {
    this.#storage = storage;
  }
  all(owner) {
    return this.#enqueue(async () => {
      const keys = (await this.#storage.getAllKeys()).filter((key) => key.startsWith(`${prefix}${owner.slice(0, -1)},`));
      const values = await Promise.all(keys.map((key) => this.#storage.getItem(key)));
      return keys.flatMap((key, i) => values[i] == null ? [] : { key: key.slice(prefix.length), owner, ...parse2(values[i]) });
    });
  }
  async put({ key, place, frame: frame2 }) {
    await this.#enqueue(() => this.#storage.setItem(prefix + key, JSON.stringify({ place, frame: toBase64(frame2) })));
  }
  async delete(key) {
    await this.#enqueue(() => this.#storage.removeItem(prefix + key));
  }
  #enqueue(operation) {
    const result = this.#last.then(operation);
    this.#last = result.catch(() => {
    });
    return result;
  }
};
function parse2(value) {
  try {
    const { place, frame: frame2 } = JSON.parse(value);
    return { place, frame: fromBase64(frame2) };
  } catch {
    return { place: 0, frame: new Uint8Array() };
  }
}

// src/store.ts
function defaultStore() {
  try {
    return new IndexedDBStore();
  } catch {
    return void 0;
  }
}
var IndexedDBStore = class {
  #name;
  #db;
  /** Opens the database with this name, and creates it if necessary. It throws if the runtime has no IndexedDB. */
  constructor(name = "starling") {
    this.#name = name;
    this.#db = this.#open();
    this.#db.catch(() => {
    });
  }
  all(owner) {
    return this.#run("readonly", (outbox) => outbox.index("owner").getAll(owner));
  }
  async put(message) {
    await this.#run("readwrite", (outbox) => outbox.put(message));
  }
  async delete(key) {
    await this.#run("readwrite", (outbox) => outbox.delete(key));
  }
  #open() {
    const opening = indexedDB.open(this.#name, 1);
    opening.onupgradeneeded = () => opening.result.createObjectStore("outbox", { keyPath: "key" }).createIndex("owner", "owner");
    return new Promise((resolve, reject) => {
      opening.onsuccess = () => resolve(opening.result);
      opening.onerror = () => reject(opening.error);
    });
  }
  /** Retries once on a new connection, because Safari closes those of a page in the background. */
  async #run(mode, operation, retried) {
    const db = this.#db;
    try {
      const transaction = (await db).transaction("outbox", mode);
      const request = operation(transaction.objectStore("outbox"));
      return await new Promise((resolve, reject) => {
        transaction.oncomplete = () => resolve(request.result);
        transaction.onabort = () => reject(transaction.error);
      });
    } catch (e) {
      if (retried) throw e;
      db.then((old) => old.close(), () => {
      });
      if (db === this.#db) this.#db = this.#open();
      return this.#run(mode, operation, true);
    }
  }
};

// src/persistence.ts
var Persistence = class {
  #owner;
  store;
  #onError;
  #running = /* @__PURE__ */ new Set();
  constructor(owner, { store, storage, onStorageError }) {
    if (store && storage) throw new StarlingError("bad_request", "connect takes store or storage, but not both");
    this.#owner = owner;
    this.store = store ?? (storage ? new KeyValueStore(storage) : defaultStore());
    this.#onError = onStorageError;
  }
  /** The owner of the messages that wait for uploads, which `load` must not return. The number is the version of their format. */
  get uploadsOwner() {
    return `uploads.1${this.#key()}`;
  }
  /** Resolves with whether the store has the message. */
  async save(body, place) {
    const message = { key: this.#key(body.value.room, body.value.clientMsgId), owner: this.#key(), place };
    return await this.run("store a message", (store) => store.put({ ...message, frame: freeze(body) }).then(() => true)) ?? false;
  }
  remove(room, id) {
    this.#delete(this.#key(room, id));
  }
  /** Returns the stored messages in send order, and removes those that are damaged. */
  async load() {
    const stored = await this.run("read the stored messages", (store) => store.all(this.#key())) ?? [];
    return stored.sort((a, b) => a.place - b.place).flatMap(({ key, frame: frame2, place }) => {
      try {
        return { body: thaw(frame2), place };
      } catch (cause) {
        this.#report(`read the stored message ${key}`, cause);
        this.#delete(key);
        return [];
      }
    });
  }
  /** Removes all of the user's messages. It rejects if the store fails. */
  async clear() {
    await this.flush();
    for (const owner of [this.#key(), this.uploadsOwner]) {
      for (const { key } of await this.store?.all(owner) ?? []) await this.store?.delete(key);
    }
  }
  /** Resolves when all operations so far have ended. */
  async flush() {
    await Promise.all(this.#running);
  }
  #delete(key) {
    void this.run("remove a stored message", (store) => store.delete(key));
  }
  #key(...message) {
    return JSON.stringify([this.#owner.app, this.#owner.user, ...message]);
  }
  /** Runs an operation on the store. After a failure, it resolves with undefined. */
  run(action, operation) {
    const result = new Promise((resolve) => resolve(this.store && operation(this.store))).catch((cause) => void this.#report(action, cause)).finally(() => this.#running.delete(result));
    this.#running.add(result);
    return result;
  }
  #report(action, cause) {
    const error = new StarlingError("internal", `cannot ${action}: ${asError(cause).message}`, { cause });
    queueMicrotask(() => this.#onError?.(error));
  }
};

// src/follow.ts
var ahead = 1e3;
var Follow = class {
  constructor(room, from, follower) {
    this.room = room;
    this.from = from;
    this.follower = follower;
    this.#known = from.after !== void 0;
    this.last = from.after ?? 0;
    this.#lastId = from.afterMsgId ?? "";
    this.epoch = from.epoch ?? 0;
    this.begun = new Promise((resolve, reject) => {
      [this.#begin, this.#refuse] = [resolve, reject];
    });
    this.begun.catch(() => {
    });
  }
  room;
  from;
  follower;
  /** The last event that was told. */
  last;
  epoch;
  /** Resolves when a node has answered, rejects if it never takes the follow. */
  begun;
  #begin;
  #refuse;
  #known;
  /** The message ID of the event at `last`, or '' if it is unknown. */
  #lastId;
  /** The one follow that counts; what still comes for others is dropped. */
  #now;
  /** It has its answer. */
  #live = false;
  #tries = 0;
  #over = false;
  #filling = false;
  /** The last event that was heard of. */
  #head = 0;
  #early = /* @__PURE__ */ new Map();
  get cursor() {
    return { after: this.last, epoch: this.epoch, ...this.#lastId && { afterMsgId: this.#lastId } };
  }
  /** Follows over a session, instead of that of before. */
  attach(session) {
    if (this.#over) return;
    const now = { session, id: 0n };
    const value = {
      room: this.room,
      afterSeq: BigInt(this.last),
      afterMsgId: this.#lastId,
      epoch: BigInt(this.last ? this.epoch : 0),
      fromHead: !this.#known,
      signals: true,
      pending: this.from.pending,
      early: this.from.early,
      list: this.follower.list?.options()
    };
    now.id = session.call({ case: "follow", value }, (error, answer) => {
      if (this.#now !== now) return;
      if (error) this.#fails(error, session);
      else if (answer.case === "followed") this.#followed(answer);
    }, (body) => {
      const hear = () => this.#now === now && this.#hear(body, session);
      if (this.follower.hooks) void this.follower.hooks.receive(this.room, body).then(hear);
      else hear();
    });
    [this.#now, this.#live, this.#filling, this.#head] = [now, false, false, 0];
    this.#early.clear();
  }
  #hear(body, session) {
    if (body.case === "error") this.#fails(errorOf(body.value), session);
    if (body.case === "signals") this.follower.signals(body.value);
    if (body.case === "pending") this.follower.pending?.apply(body.value, this.last);
    if (body.case === "listUpdate") this.follower.list?.update?.(body.value.events.map((e) => eventOf(this.room, e)), body.value.removed);
    if (body.case !== "events") return;
    for (const e of body.value.events) this.#keep(e);
    if (this.#live) this.#drain();
  }
  #keep(e) {
    this.#head = Math.max(this.#head, Number(e.seq));
    if (this.#early.size < ahead) this.#early.set(Number(e.seq), e);
  }
  #followed({ value: is }) {
    const [epoch, headSeq] = [Number(is.epoch), Number(is.headSeq)];
    const otherEpoch = this.#known && this.last > 0 && this.epoch > 0 && epoch > 0 && epoch !== this.epoch;
    if (otherEpoch || !is.recovered) {
      return this.end(new StarlingError("epoch_changed", `room ${this.room} has another history: reload it`, { headSeq }));
    }
    if (epoch > 0) this.epoch = epoch;
    if (!this.#known) [this.#known, this.last] = [true, headSeq];
    if (this.last === headSeq && is.headMsgId) this.#lastId = is.headMsgId;
    this.#live = true;
    this.#tries = 0;
    this.#begin();
    this.follower.pending?.reset(this.last);
    this.follower.confirmed(is.list, is.noSignals);
    this.#drain();
  }
  /** The session and frame ID of the subscription, while a node has confirmed it. */
  get confirmed() {
    return this.#live ? this.#now : void 0;
  }
  /** Tells what comes next, drops what was told, and has holes filled. */
  #drain() {
    for (const seq of this.#early.keys()) if (seq <= this.last) this.#early.delete(seq);
    for (let e = this.#early.get(this.last + 1); e && !this.#over; e = this.#early.get(this.last + 1)) {
      this.#early.delete(++this.last);
      this.#lastId = e.msgId;
      const event = eventOf(this.room, e);
      this.follower.event(event);
      this.follower.pending?.delivered(event);
    }
    if (this.last < this.#head && !this.#filling) void this.#fill();
  }
  /** Fetches what is missing before the last event that was heard of. */
  async #fill() {
    const now = this.#now;
    this.#filling = true;
    for (let tries = 0; now && this.last < this.#head && this.#now === now; tries++) {
      try {
        const history = { room: this.room, afterSeq: BigInt(this.last), limit: 200, derived: !!this.follower.list };
        const page = await now.session.ask({ case: "history", value: history }, "page");
        await this.follower.hooks?.receive(this.room, page);
        if (this.#now !== now) return;
        const last2 = this.last;
        for (const e of page.value.events) this.#early.set(Number(e.seq), e);
        this.#drain();
        if (this.last > last2) tries = -1;
      } catch (e) {
        if (this.#now !== now) return;
        if (!asError(e).retryable) return this.end(asError(e));
      }
      if (tries >= 0) await pause(halfJitter(tries, ...retry));
    }
    if (this.#now === now) this.#filling = false;
  }
  /** Takes the end of the follow by its node, which may be there again later. */
  #fails(why, session) {
    if (!why.retryable) return this.end(why);
    const now = this.#now = void 0;
    setTimeout(() => {
      if (!this.#over && this.#now === now && !session.isOver) this.attach(session);
    }, Math.max(halfJitter(this.#tries++, ...retry), why.retryAfterMs));
  }
  /** Ends it. Who gives no reason is told of none. */
  end(why) {
    if (this.#over) return;
    this.#over = true;
    this.#now?.session.unfollow(this.#now.id);
    this.#now = void 0;
    this.follower.pending?.end();
    this.#refuse(why ?? new StarlingError("closed", `the subscription to room ${this.room} was closed`));
    if (why) this.follower.ended(why);
  }
};

// src/id.ts
var last = 0;
function newId() {
  last = Math.max(last + 1, Date.now());
  const bytes = globalThis.crypto?.getRandomValues?.(new Uint8Array(16)) ?? Uint8Array.from({ length: 16 }, () => Math.random() * 256);
  new DataView(bytes.buffer).setUint16(0, Math.floor(last / 2 ** 32));
  new DataView(bytes.buffer).setUint32(2, last >>> 0);
  bytes[6] = 112 | bytes[6] & 15;
  bytes[8] = 128 | bytes[8] & 63;
  const hex = Array.from(bytes, (b) => b.toString(16).padStart(2, "0")).join("");
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
}

// src/pending.ts
var maxEvents = 1e3;
var copyLifetime = 15e3;
var keyOf = (user, id) => `${user}\0${id}`;
var PendingEvents = class {
  constructor(room, changed) {
    this.room = room;
    this.changed = changed;
  }
  room;
  changed;
  #events = [];
  /** The keys of the latest delivered events, which may have overtaken their copies. */
  #delivered = [];
  #expiries = /* @__PURE__ */ new Map();
  /** Starts over for a new subscription, whose node reports its queued events again, but no copies. */
  reset(last2) {
    this.#set(this.#events.filter((e) => e.early || e.seq > last2));
  }
  /** Applies a frame. `last` is the last seq that was delivered. A queued event outranks its copy, because the node retries it. */
  apply({ events, ended, early }, last2) {
    const all = new Map(this.#events.map((e) => [keyOf(e.user, e.id), e]));
    for (const e of events) {
      const key = keyOf(e.user, e.clientMsgId);
      const event = eventOf(this.room, e);
      if (early) {
        if (all.has(key) || this.#delivered.includes(key)) continue;
        event.early = true;
        this.#expiries.set(event, setTimeout(() => this.#keep((e2) => e2 !== event), copyLifetime));
      }
      all.set(key, event);
    }
    for (const { user, clientMsgId, seq } of ended) {
      const key = keyOf(user, clientMsgId);
      const event = all.get(key);
      if (!event || !!event.early !== early) continue;
      if (seq > last2) all.set(key, { ...event, seq: Number(seq) });
      else all.delete(key);
    }
    this.#set([...all.values()].slice(-maxEvents));
  }
  delivered({ user, id, seq }) {
    if (this.#delivered.push(keyOf(user, id)) > maxEvents) this.#delivered.shift();
    this.#keep((e) => e.seq ? e.seq > seq : e.user !== user || e.id !== id);
  }
  /** Drops the copies, which nothing can confirm after the end of the subscription. */
  end() {
    this.#keep((e) => !e.early);
  }
  #keep(wanted) {
    const rest = this.#events.filter(wanted);
    if (rest.length < this.#events.length) this.#set(rest);
  }
  #set(events) {
    for (const [copy, timer] of this.#expiries) {
      if (events.includes(copy)) continue;
      clearTimeout(timer);
      this.#expiries.delete(copy);
    }
    this.#events = events;
    this.changed(events);
  }
};

// src/signals.ts
var typingAgain = 3e3;
var typingUnheard = 1e4;
var signalBelow = 16 << 10;
var nobody = { typing: [], others: 0, sessions: 0, users: 0 };
var Signaller = class {
  constructor(room, client) {
    this.room = room;
    this.client = client;
  }
  room;
  client;
  #typed = 0;
  #last = nobody;
  #edition = 0n;
  #forget;
  type() {
    if (Date.now() - this.#typed < typingAgain) return;
    this.#typed = Date.now();
    this.say({ typing: true });
  }
  stop() {
    this.#typed = 0;
    this.say({});
  }
  /** Says something, unless there is no session, or one that has much else to send. */
  say(signal) {
    const session = this.client.session;
    if (session && session.unsent < signalBelow) session.call({ case: "signal", value: { ...signal, room: this.room.name } });
  }
  /** Is called when the room is followed anew, over another session, or no more. Who follows then is told all again. */
  begin() {
    this.#edition = 0n;
    this.#last = nobody;
    clearTimeout(this.#forget);
  }
  refused() {
    this.#tell({ ...nobody, unavailable: true });
  }
  hear(is) {
    if (is.edition < this.#edition) return;
    this.#edition = is.edition;
    for (const { user, content, tsMs, readSeq } of is.live) {
      if (content) this.room.emit("live", { user, content, time: new Date(Number(tsMs)) });
      if (readSeq) this.room.emit("read", { user, seq: Number(readSeq) });
    }
    this.#tell({ typing: is.typing.filter((user) => user !== this.client.user), others: is.others, sessions: is.sessions, users: is.users });
    clearTimeout(this.#forget);
    if (is.typing.length > 0) this.#forget = setTimeout(() => this.#tell({ ...this.#last, typing: [], others: 0 }), typingUnheard);
  }
  #tell(now) {
    if (JSON.stringify(now) === JSON.stringify(this.#last)) return;
    this.#last = now;
    this.room.emit("signals", now);
  }
};

// src/room.ts
var readersPerPage = 250;
var Room = class extends Emitter {
  /** @internal */
  constructor(client, name) {
    super();
    this.name = name;
    this.client = client;
    this.#signals = new Signaller(this, client);
  }
  name;
  #follow;
  #signals;
  /** @internal */
  client;
  /** @internal */
  list;
  /**
   * Subscribes to the room, and resolves when a node confirms. Events arrive as `event`. The subscription survives
   * reconnects, and replaces the room's previous one. The signal cancels only the wait for the confirmation.
   */
  async subscribe(from = {}, signal) {
    throwIfAborted(signal);
    if (this.client.state === "closed") throw new StarlingError("closed", "the client was closed");
    this.unsubscribe();
    this.#signals.begin();
    const follow = this.#follow = new Follow(this.name, { ...from }, {
      event: (event) => this.emit("event", event),
      signals: (is) => this.#signals.hear(is),
      ended: (why) => {
        this.#follow = void 0;
        this.emit("end", why);
      },
      confirmed: (liveList, noSignals) => {
        if (noSignals) this.#signals.refused();
        this.emit("confirmed", liveList);
      },
      pending: from.pending || from.early ? new PendingEvents(this.name, (events) => this.emit("pending", events)) : void 0,
      list: this.list,
      hooks: this.client.hooks
    });
    if (this.client.session) follow.attach(this.client.session);
    const unsubscribe = () => {
      if (this.#follow === follow) this.unsubscribe();
    };
    signal?.addEventListener("abort", unsubscribe);
    await follow.begun.finally(() => signal?.removeEventListener("abort", unsubscribe));
    return { get cursor() {
      return follow.cursor;
    }, unsubscribe };
  }
  /** Ends the room's subscription. */
  unsubscribe() {
    this.#follow?.end();
    this.#follow = void 0;
  }
  /** The same as {@link Room.subscribe}, without a result. */
  async follow(from = {}, signal) {
    await this.subscribe(from, signal);
  }
  /** The same as {@link Room.unsubscribe}. */
  unfollow() {
    this.unsubscribe();
  }
  /** The position of the subscription. Save it and pass it to {@link Room.subscribe} to resume later. */
  get cursor() {
    return this.#follow?.cursor;
  }
  /** @internal The session and frame ID of the subscription, while a node has confirmed it. */
  get confirmed() {
    return this.#follow?.confirmed;
  }
  /** @internal */
  attach(session) {
    this.#signals.begin();
    this.#follow?.attach(session);
  }
  /** @internal */
  end(why) {
    this.#signals.begin();
    this.#follow?.end(why);
  }
  /** Sends a message and returns immediately. The client retries across reconnects, without duplicates and in order. */
  send(content, options = {}) {
    return this.publish({ ...options, content });
  }
  /**
   * Copies the message `seq` of the room `from` into this room, with its attachments and the name of its author. Like
   * {@link Room.send}, it takes effect once. The node fills in the text, so the {@link Outgoing} message has none.
   */
  forward(from, seq, options = {}) {
    return this.publish({ ...options, forward: { room: from, seq } });
  }
  /** Sends an event of any kind. Most other methods are shortcuts for this one. */
  publish(draft) {
    const id = draft.id ?? newId();
    return this.client.send(id, this.name, sendable(this.name, id, draft));
  }
  /** Creates the room, with the user as its owner. In an open app, the first message creates the room. */
  create(access) {
    const id = newId();
    return this.client.send(id, this.name, creation(this.name, id, access));
  }
  /** Schedules a message, at most one year ahead. Until then it is in the user's inbox, where it can be canceled. */
  later(content, at, options = {}) {
    return this.#note({ ...options, content, kind: "later", until: at }, {});
  }
  /**
   * Replaces the text of the user's message whose `seq` is `target`. Without `mentions`, the message keeps its
   * mentions; an empty list clears them. The same holds for `metadata` and `{}`.
   */
  edit(target, content, options = {}) {
    return this.publish({ ...options, kind: "edit", target, content });
  }
  /** Deletes a message for everyone, or all messages from `target` to `upto`. */
  delete(target, upto) {
    return this.publish({ kind: "recall", target, upto });
  }
  /** The same as {@link Room.delete}. */
  recall(target, upto) {
    return this.delete(target, upto);
  }
  /** Adds a reaction to a message. Each user can add each reaction once. */
  react(target, key) {
    return this.publish({ kind: "react", target, key });
  }
  /** Removes the user's reaction. */
  unreact(target, key) {
    return this.publish({ kind: "react", target, key, undo: true });
  }
  /** Pins a message. See {@link Range.pinned}. */
  pin(target) {
    return this.publish({ kind: "pin", target });
  }
  /** Unpins a message. */
  unpin(target) {
    return this.publish({ kind: "pin", target, undo: true });
  }
  /** Joins the room, or accepts an invitation. */
  join() {
    return this.publish({ kind: "join" });
  }
  /** Leaves the room, or declines an invitation. */
  leave() {
    return this.publish({ kind: "leave" });
  }
  /** Invites a user. */
  invite(subject) {
    return this.publish({ kind: "invite", subject });
  }
  /** Removes a user from the room. Unlike a ban, this does not stop the user from joining again. */
  kick(subject) {
    return this.publish({ kind: "kick", subject });
  }
  /** Removes a user from the room, and stops the user from joining again. */
  ban(subject) {
    return this.publish({ kind: "ban", subject });
  }
  /** Lifts a ban. */
  unban(subject) {
    return this.publish({ kind: "ban", subject, undo: true });
  }
  /** Stops a user from sending until the given time. */
  mute(subject, until2) {
    return this.publish({ kind: "mute", subject, until: until2 });
  }
  /** Assigns a role to a member. */
  setRole(subject, role) {
    return this.publish({ kind: "appoint", subject, role });
  }
  /** The same as {@link Room.setRole}. */
  appoint(subject, role) {
    return this.setRole(subject, role);
  }
  /** Changes a room setting, such as `title`. An empty value removes the setting. */
  set(key, value = "") {
    return this.publish({ kind: "set", key, content: value });
  }
  /**
   * Replaces a member's metadata, or removes it if it is undefined. Only admins may name another user.
   * {@link Room.info} returns it, and subscribers get a `describe` event with the JSON text as its content.
   */
  setMemberMetadata(metadata, subject = this.client.user) {
    return this.publish({ kind: "describe", subject, content: JSON.stringify(metadata) });
  }
  /**
   * Returns messages in their current state, with edits and reactions applied, and membership changes. By default it
   * returns the newest page. To continue, pass the page's `first` as `before`, or its `last` as `after`.
   */
  async messages({ after = 0, before = 0, from, oldest = false, thread = 0, pinned, asker, limit, linearizable, derived, signal } = {}) {
    const value = {
      room: this.name,
      afterSeq: BigInt(after),
      beforeSeq: BigInt(before),
      fromMs: BigInt(from?.getTime() ?? 0),
      folded: true,
      newest: !oldest,
      thread: BigInt(thread),
      pinned,
      asker,
      limit,
      linearizable,
      derived
    };
    const page = await this.client.ask({ case: "history", value }, "page", signal);
    return pageOf(this.name, page.value);
  }
  /** Returns up to 200 raw events after a `seq`. Edits and reactions are separate events. */
  async history(after = 0, { from, limit, linearizable, signal } = {}) {
    const value = { room: this.name, afterSeq: BigInt(after), fromMs: BigInt(from?.getTime() ?? 0), limit, linearizable };
    const page = await this.client.ask({ case: "history", value }, "page", signal);
    return pageOf(this.name, page.value);
  }
  /** Returns the room's settings, and the members whose IDs sort after `after`. */
  info(after = "", signal) {
    return this.client.query("rooms.show", [this.name, ...after ? [after] : []], signal);
  }
  /** Returns each member's read and delivery positions. The room must have at most 1,000 members. */
  async readers(signal) {
    const read = (...page) => this.client.query("rooms.readers", [this.name, ...page], signal);
    try {
      return await read();
    } catch (e) {
      if (asError(e).code !== "too_large") throw e;
    }
    for (const all = []; ; ) {
      const page = await read(String(readersPerPage), all.at(-1)?.user ?? "");
      all.push(...page);
      if (page.length < readersPerPage) return all;
    }
  }
  /** Returns up to 200 reactions to a message. Pass the last one as `after` to get the next page. */
  reactions(seq, after = { user: "", reaction: "" }, signal) {
    return this.client.query("rooms.reactions", [this.name, String(seq), after.user, after.reaction], signal);
  }
  /**
   * Calls a deployed function's `onCall` in this room, and returns its result. Input and result are JSON values.
   * Retries use the same `id`, so the effects happen once. Pass your own to repeat a call safely after an abort or a reload.
   */
  async call(name, input = null, options = {}) {
    const args = [this.name, name, options.id ?? newId(), JSON.stringify(input), options.actAs ?? ""];
    return (await this.client.query("functions.call", args, options.signal)).output;
  }
  /** Uploads a file, and resumes after a lost connection. To attach the file, send the result: see {@link FileInfo}. */
  upload(content, options = {}) {
    return this.client.hooks?.upload(this.name, content, options) ?? upload(this.client, this.name, content, options);
  }
  /** Returns a file's metadata, with download URLs that expire after a few minutes. */
  async file(id, signal) {
    return atCurrentNode(this.client, signal, async (stop) => {
      const is = await this.client.query("files.show", [this.name, id], stop);
      for (const link of ["url", "thumbnail"]) if (is[link]) is[link] = await this.client.at(is[link], stop);
      return this.client.hooks?.file(this.name, id, is, stop) ?? is;
    });
  }
  /** Reports whether the user is typing. Call it with true on each keystroke: the SDK limits the rate. */
  setTyping(typing) {
    if (typing) this.#signals.type();
    else this.#signals.stop();
  }
  /** The same as `setTyping(true)`. */
  typing() {
    this.#signals.type();
  }
  /** The same as `setTyping(false)`. */
  stopTyping() {
    this.#signals.stop();
  }
  /** Sends an ephemeral message of at most 512 bytes to the current subscribers. It is not stored and may be lost. */
  say(live) {
    const say = () => this.#signals.say({ live });
    if (this.client.hooks) this.client.hooks.ifPlain(this.name, say);
    else say();
  }
  /** Marks the room as read up to an event, on all of the user's devices, and notifies the current subscribers. */
  markRead(upto) {
    const [mark, say] = [this.#mark("read", readUpto(upto)), () => this.#signals.say({ readSeq: BigInt(upto.seq) })];
    if (this.client.hooks?.held.has(mark)) mark.committed.then(say, () => {
    });
    else say();
    return mark;
  }
  /** The same as {@link Room.markRead}. */
  read(upto) {
    return this.markRead(upto);
  }
  /** Reports that this device has received the messages up to an event. */
  delivered(upto) {
    return this.#mark("delivered", { deliveredSeq: BigInt(upto.seq) });
  }
  /** Hides the messages from a `seq` up to an event, on all of the user's devices. Other users still see them. */
  hide(from, upto) {
    return this.#mark("hidden", { ...readUpto(upto), hidden: [BigInt(from), BigInt(upto.seq)] });
  }
  /** Pins, archives or mutes the conversation, sets its notification level, or marks it as unread, for this user only. */
  mark(is) {
    return this.#mark(...markOf(is));
  }
  #mark(key, conversation) {
    return this.#note({ kind: "mark", key }, conversation);
  }
  /** Says something about this room in the user's inbox. */
  #note(draft, conversation) {
    const [inbox, id] = [inboxOf(this.client.user), draft.id ?? newId()];
    return this.client.send(id, inbox, sendable(inbox, id, draft, { ...conversation, room: this.name }));
  }
};
var readUpto = (e) => ({ readSeq: BigInt(e.seq), readMessages: BigInt(e.seq - e.uncounted) });
var inboxOf = (user) => `inbox/${user}`;
function directRoom(a, b) {
  const [low, high] = [a, b].map(encodeUtf8).sort(compare);
  return `dm/${low.length}/${decodeUtf8(low)}/${decodeUtf8(high)}`;
}
function compare(a, b) {
  const i = a.findIndex((byte, at) => byte !== b[at]);
  return i < 0 ? a.length - b.length : a[i] - (b[i] ?? -1);
}

// src/websocket.ts
var subprotocol = "im.1.pb";
var handshakeFailed = "the WebSocket handshake failed";
function webSocket(Socket) {
  return {
    name: "websocket",
    available: Socket !== void 0,
    dial: (origin, listener, signal) => new Promise((resolve, reject) => {
      throwIfAborted(signal);
      if (!Socket) throw new StarlingError("unsupported", "this runtime has no WebSocket: pass an implementation to connect");
      const socket = new Socket(`${origin.replace("http", "ws")}/ws?split=true`, subprotocol);
      socket.binaryType = "arraybuffer";
      const abort = () => {
        reject(reasonOf(signal));
        socket.close();
      };
      signal.addEventListener("abort", abort);
      socket.onopen = () => {
        signal.removeEventListener("abort", abort);
        resolve(over(socket));
      };
      const take = listener.stream();
      socket.onmessage = (m) => take(new Uint8Array(m.data));
      socket.onerror = (e) => {
        signal.removeEventListener("abort", abort);
        reject(lost(handshakeFailed, e.error));
      };
      socket.onclose = (e) => {
        signal.removeEventListener("abort", abort);
        reject(lost(handshakeFailed));
        listener.closed(e.code >= closeNormal && e.code < 4e3 ? e.code : 0, e.reason);
      };
    })
  };
}
function over(socket) {
  return {
    send: (frame2) => socket.send(frame2),
    get unsent() {
      return socket.bufferedAmount;
    },
    close: () => socket.close(closeNormal)
  };
}

// src/webtransport.ts
var path = "/wt";
function webTransport(certificateHashes = []) {
  const hashes = certificateHashes.map((hash) => ({ algorithm: "sha-256", value: fromBase64(hash) }));
  return {
    name: "webtransport",
    available: typeof WebTransport !== "undefined",
    // The client opens one bidirectional stream for requests and responses, and the node opens one stream for
    // events. Each datagram carries one frame of signals.
    async dial(origin, listener, signal) {
      throwIfAborted(signal);
      const transport = new WebTransport(`${origin}${path}`, hashes.length > 0 ? { serverCertificateHashes: hashes } : {});
      const abort = () => transport.close();
      signal.addEventListener("abort", abort);
      transport.closed.then((end) => listener.closed(end.closeCode ?? 0, end.reason ?? ""), (e) => listener.closed(0, String(e)));
      try {
        await transport.ready;
        const commands = await transport.createBidirectionalStream();
        forEach(commands.readable, listener.stream());
        forEach(transport.incomingUnidirectionalStreams, (events) => forEach(events, listener.stream()));
        forEach(transport.datagrams.readable, (signal2) => listener.stream()(signal2));
        return over2(transport, commands.writable.getWriter());
      } catch (e) {
        throwIfAborted(signal);
        throw lost(`cannot open a WebTransport session to ${origin}: ${String(e)}`, e);
      } finally {
        signal.removeEventListener("abort", abort);
      }
    }
  };
}
function forEach(stream, take) {
  stream.pipeTo(new WritableStream({ write: take })).catch(() => {
  });
}
function over2(transport, commands) {
  let unsent2 = 0;
  return {
    send: (frame2) => {
      unsent2 += frame2.length;
      commands.write(frame2).then(() => {
        unsent2 -= frame2.length;
      }, () => {
      });
    },
    get unsent() {
      return unsent2;
    },
    close: () => transport.close({ closeCode: closeNormal })
  };
}

// src/client.ts
var heartbeat = 1e4;
var maxOutbox = 1e5;
var watches = 256;
var Client = class _Client extends Emitter {
  /** The ID of the signed-in user. */
  user = "";
  /** The user's app. */
  app = "";
  /** The ID and region of the connected node, and the name of the transport. */
  node = {
    /** The node's ID, or `''` before the first connection. */
    id: "",
    /** The region that the node is in. */
    region: "",
    /** The name of the transport in use, such as `websocket`. */
    transport: ""
  };
  /** The current connection state. */
  state = "connecting";
  /** @internal Called with each finished message. A failed one stays in the store until the cache has it. */
  onSettled;
  /** Set with {@link Options.encryption}. `encryptionOf` returns it with its type. */
  encryption;
  /** @internal */
  hooks;
  /** @internal The origins of {@link Options.servers}. */
  origins;
  #keeper;
  #rooms = /* @__PURE__ */ new Map();
  /** @internal */
  persistence;
  #maxOutbox;
  #outbox = new Outbox((message) => message.event.user && this.#settled(message));
  #place = 0;
  /** The last Presence request: the application's list, and then as many users of `#alsoWatched` as fit. */
  #presence;
  #watched = [];
  #alsoWatched = [];
  /** The known states of watched users. A node does not repeat them when a user moves from one list to the other. */
  #states = /* @__PURE__ */ new Map();
  constructor(options, owner) {
    super();
    const transports = options.transports ?? [webTransport(options.certificateHashes), webSocket(options.WebSocket ?? globalThis.WebSocket), serverSentEvents()];
    const entrance = new Entrance(options, transports, new Memory(options.network ?? networkType), options.nearest ? new Nearest(origins(options), options) : void 0);
    if (owner) entrance.expect(this.app = owner.app, this.user = owner.user);
    this.persistence = new Persistence(this, options);
    this.#maxOutbox = options.maxOutbox ?? maxOutbox;
    if (!(this.#maxOutbox >= 1)) throw new StarlingError("bad_request", `invalid maxOutbox ${options.maxOutbox}: must be at least 1`);
    this.#keeper = new Keeper([...this.origins = origins(options)], entrance, options.heartbeatMs ?? heartbeat);
    this.#keeper.on("up", (link) => this.#up(link));
    this.#keeper.on("down", ({ briefly }) => this.#down(briefly));
    this.#keeper.on("push", (body) => this.#hear(body));
    this.#keeper.on("retry", ({ error, first }) => {
      if (options.onConnectError) options.onConnectError(error);
      else if (first) console.warn(`starling: ${error.message}; retrying`);
    });
    this.#keeper.on("end", (why) => this.#ended(why));
    this.hooks = options.encryption?.attach(this, this.#host());
    this.encryption = this.hooks?.api;
  }
  /** @internal */
  static async connect(options) {
    throwIfAborted(options.signal);
    const client = new _Client(options);
    const waiting = abortController();
    const stopped = until([options.signal, waiting.signal], Infinity, (signal) => client.#keeper.once("end", signal)).then((why) => {
      throw why;
    });
    const stored = client.#keeper.once("up").then(() => client.persistence.load());
    void client.#keeper.run();
    try {
      client.#restore(await Promise.race([stopped, stored]));
      await client.hooks?.load();
      return client;
    } catch (e) {
      client.close();
      throw e;
    } finally {
      waiting.abort();
    }
  }
  /** @internal */
  static async open(options) {
    if (!options.getToken || ![options.app, options.user].every((id) => id && typeof id === "string")) throw new StarlingError("bad_request", "open requires getToken, app and user");
    const client = new _Client(options, options);
    client.#restore(await client.persistence.load());
    throwIfAborted(options.signal);
    await client.hooks?.load();
    setTimeout(() => client.#keeper.run(true));
    return client;
  }
  /** Returns the room with this ID, always as the same object. It makes no request. */
  room(name) {
    let room = this.#rooms.get(name);
    if (!room) this.#rooms.set(name, room = new Room(this, name));
    return room;
  }
  /**
   * Returns the user's unfinished messages in send order, for one room or for all. It includes messages restored from
   * the {@link Store}.
   */
  outgoing(room) {
    const held = [...this.hooks?.held ?? []].filter((message) => room === void 0 || message.room === room);
    return [...this.#outbox.messages(room).filter(({ event }) => event.user), ...held];
  }
  /**
   * Returns a page of the user's conversations. To continue, pass its `first`, which is not a `seq`, as `before`. For
   * live updates, see `@starling-im/client/conversations`.
   */
  async conversations(range = {}) {
    const page = await this.room(inboxOf(this.user)).messages({ ...range, derived: true });
    return { ...page, conversations: page.events.flatMap(({ kind, conversation }) => kind !== "later" && conversation || []).reverse() };
  }
  /** Sets the user's presence for this client. */
  setPresence(state) {
    this.#watch(states.value(state));
  }
  /** Replaces the users to watch (at most 256). The `presence` event reports their states. */
  watchPresence(users) {
    this.present(states.of(this.#presence?.own ?? 0), users);
  }
  /**
   * Sets the user's presence for this client, and the users to watch (at most 256). The `presence` event reports their
   * states. Each call replaces the previous one.
   */
  present(own, watch = []) {
    if (watch.length > watches) throw new StarlingError("too_many", `cannot watch ${watch.length} users: the limit is ${watches}`, { limit: watches });
    for (const user of watch) if (!this.#watched.includes(user)) queueMicrotask(() => this.#report(user));
    this.#watched = [...watch];
    this.#watch(states.value(own));
  }
  /** Sets who can see the user's presence, for all devices. A page of the inbox has the current value. */
  setVisibility(visibility) {
    return this.room(inboxOf(this.user)).publish({ kind: "seen", key: visibility });
  }
  /** @internal Watches more users, for the `profile` event. The application's own list comes first and does not change. */
  alsoWatch(users) {
    this.#alsoWatched = users;
    this.#watch(this.#presence?.own ?? 0);
  }
  /**
   * Returns the round-trip time to the node in milliseconds. If the node does not answer within 3 seconds, the promise
   * rejects and the client reconnects.
   */
  ping() {
    return this.#keeper.ping();
  }
  /**
   * Closes the connection and opens none until {@link Client.resume}, for an app in the background. Subscriptions and
   * unsent messages remain, and new sends and requests wait. It resolves when all writes to the storage have ended.
   */
  async suspend() {
    this.#keeper.suspend();
    await this.hooks?.flush();
    await this.#keeper.entrance.nearest?.stored;
    return this.persistence.flush();
  }
  /** Reconnects a suspended client at once. Subscriptions then deliver the events that they missed. */
  resume() {
    this.#keeper.resume();
  }
  /** Whether the client is suspended. */
  get suspended() {
    return this.#keeper.suspended;
  }
  /** Closes the client. Unsent messages stay in the {@link Store} and are sent when the user connects again. */
  close() {
    this.#keeper.close();
  }
  /** @internal Closes the client and deletes its unsent messages. */
  closeAndClear() {
    this.close();
    return this.persistence.clear();
  }
  /** @internal Returns a separate object for a room, so that an extension can subscribe without disturbing the application. */
  privateRoom(name) {
    const [key, room] = [/* @__PURE__ */ Symbol(), new Room(this, name)];
    if (this.state === "closed") throw new StarlingError("closed", "the client was closed");
    this.#rooms.set(key, room);
    return { room, release: () => {
      room.unfollow();
      this.#rooms.delete(key);
    } };
  }
  /** @internal Sends a message, as often as it takes. */
  send(id, room, body) {
    this.#place = Math.max(this.#place + 1, Date.now());
    const refusal = this.#refusal();
    const held = !refusal && this.hooks?.hold(body, this.#place);
    if (held) return held;
    const message = this.#outgoing(id, room, body, this.#place, refusal ? Promise.resolve(false) : this.persistence.save(body, this.#place));
    if (refusal) queueMicrotask(() => message.failed(refusal));
    else this.#outbox.add(message);
    return message;
  }
  /** @internal Asks nodes until one answers. */
  ask(request, kind, signal) {
    return (this.hooks ?? this.#keeper).ask(request, kind, signal);
  }
  /** Returns the node's on-premises site ('' if it has none), whether that is offline, and which of up to 200 `rooms` wait for it. */
  uplink(rooms = [], signal) {
    return this.query("uplink", [JSON.stringify(rooms)], signal);
  }
  /** @internal Asks nodes what they answer in JSON. */
  async query(what, args, signal) {
    const { value } = await this.ask({ case: "query", value: { what, args } }, "answer", signal);
    return JSON.parse(decodeUtf8(value.json));
  }
  /** @internal Decodes an event for an extension, which has no copy of the schema. */
  decodeEvent(room, bytes) {
    return eventOf(room, fromBinary(EventSchema, bytes));
  }
  /** @internal Converts a thread for an extension. */
  threadOf = threadOf;
  /** @internal A path at the node, as soon as there is one. */
  async at(path2, signal) {
    return (await this.#keeper.reach(signal)).origin + path2;
  }
  /** @internal The session, if there is one now. */
  get session() {
    return this.#keeper.link?.session;
  }
  #host() {
    return {
      upload,
      freeze,
      thaw,
      ask: (...request) => this.#keeper.ask(...request),
      outgoing: (body, place, stored) => this.#outgoing(body.value.clientMsgId, body.value.room, body, place, stored),
      release: (message) => this.#outbox.add(message),
      transmit: (room, request) => {
        const message = new Outgoing("", room, "", frame(request), 0, Promise.resolve(false), () => {
        });
        this.#outbox.add(message);
        return message.committed;
      },
      isSubscribed: (name) => [...this.#rooms.values()].some((room) => room.name === name && room.confirmed)
    };
  }
  async #settled(message) {
    const { room, id } = message;
    if (this.onSettled) {
      await message.committed.catch(() => {
      });
      await this.onSettled(message);
      if (message.error && this.outgoing(room).some((retry2) => retry2.id === id)) return;
    }
    this.persistence.remove(room, id);
  }
  /** Returns why the outbox takes no further message. */
  #refusal() {
    if (this.state === "closed") return new StarlingError("closed", "the client was closed");
    const limit = this.#maxOutbox;
    return this.#outbox.size + (this.hooks?.held.size ?? 0) < limit ? void 0 : new StarlingError("too_many", `the outbox is full: maxOutbox is ${limit}`, { limit });
  }
  #outgoing(id, room, body, at, stored) {
    return new Outgoing(id, room, this.user, body, at, stored, (is) => this.#rooms.get(room)?.emit("outgoing", is));
  }
  /** Sends what an earlier page or process has left, before anything else. */
  #restore(stored) {
    for (const { body, place } of stored) {
      this.#place = Math.max(this.#place, place);
      this.#outbox.add(this.#outgoing(body.value.clientMsgId, body.value.room, body, place, Promise.resolve(true)), true);
    }
  }
  #up({ session, welcome }) {
    Object.assign(this, { user: welcome.user, app: welcome.app, node: { id: welcome.node, region: welcome.region, transport: session.transport } });
    this.#outbox.use(session, welcome.limits?.inFlight);
    for (const room of this.#rooms.values()) room.attach(session);
    this.#states.clear();
    void this.#present(session);
    this.#become("connected");
    this.emit("node", this.node);
  }
  #down(briefly) {
    this.#outbox.use(void 0);
    if (!briefly) this.#become("connecting");
  }
  #ended(why) {
    this.state = "closed";
    this.#outbox.close();
    for (const room of this.#rooms.values()) room.end(why);
    this.emit("state", this.state);
    if (why.code !== "closed") this.emit("end", why);
  }
  #become(state) {
    if (this.state === state || this.state === "closed") return;
    this.state = state;
    this.emit("state", state);
  }
  #hear(body) {
    if (body.case !== "signals") return;
    for (const { user, state, profileVersion } of body.value.states) {
      if (!this.#presence?.watch.includes(user)) continue;
      const [before, now] = [this.#states.get(user), states.of(state) ?? "offline"];
      this.#states.set(user, now);
      if (now !== before) this.#report(user);
      this.emit("profile", { user, version: Number(profileVersion) });
    }
  }
  #report(user) {
    const state = this.#states.get(user);
    if (state && this.#watched.includes(user)) this.emit("presence", { user, state });
  }
  #watch(own) {
    const watch = [.../* @__PURE__ */ new Set([...this.#watched, ...this.#alsoWatched])].slice(0, watches);
    for (const user of this.#states.keys()) if (!watch.includes(user)) this.#states.delete(user);
    this.#presence = { own, watch };
    if (this.session) void this.#present(this.session);
  }
  /** Says the presence, again until the node has a place for it. */
  async #present(session) {
    const value = this.#presence;
    while (value && value === this.#presence && !session.isOver) {
      try {
        await session.ask({ case: "presence", value }, "answer");
        return;
      } catch (e) {
        if (!(e instanceof StarlingError) || session.isOver) return;
        this.emit("presenceError", e);
        if (!e.retryable) return;
        await pause(Math.max(1e3, e.retryAfterMs));
      }
    }
  }
};
function connect(options) {
  return Client.connect(options);
}
function open(options) {
  return Client.open(options);
}

// src/token.ts
var tokenTimeout = 15e3;
function fetchToken(url, init) {
  return until([init?.signal ?? void 0], tokenTimeout, async (signal) => {
    const response = await fetch(url, { ...init, signal });
    const text = await response.text();
    if (response.ok) return text;
    const retryable = response.status !== 401 && response.status !== 403;
    throw new StarlingError(retryable ? "unavailable" : "unauthenticated", `the token endpoint returned HTTP ${response.status}`, { retryable });
  }).catch((e) => {
    throw asError(e);
  });
}
export {
  IndexedDBStore,
  StarlingError,
  codes,
  connect,
  directRoom,
  fetchToken,
  hasRead,
  inboxOf,
  open,
  serverSentEvents,
  webSocket,
  webTransport
};
