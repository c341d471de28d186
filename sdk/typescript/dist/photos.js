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

// src/photos.ts
import { StarlingError } from "./starling.js";
var maxPhotoBytes = 256 << 20;
var maxBoxes = 4096;
var maxDirectories = 64;
var maxEntries = 1024;
var maxValueBytes = 1024;
var valueBytes = [0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8];
var gpsTag = 34853;
var lastGpsTag = 31;
var pngSignature = "\x89PNG\r\n\n";
var tiffSignatures = ["II*\0", "MM\0*"];
var container = /^(RIFF.{4}|.{4}ftyp)(WEBP|he[iv][cxms]|m[is]f[12]|avi[fs])/s;
var xmpCoordinate = /^(itude(?:\s*=\s*["']|(?:\s+(?:xmlns|rdf):[^<>]*)?>)\s*)[-+\d][-+\d.,/ NSEWe]*/;
var videoCoordinates = /^[-+][\d.]+[-+][-+\d.]+/;
var opaqueText = /^((tEX|zTX|iTX)t(Raw profile type (exif|APP1|xmp)|exif:GPS)|zTXtXML:com\.adobe\.xmp|iTXtXML:com\.adobe\.xmp\0[^\0])/;
async function stripLocation(content) {
  const begin = textAt(await bytesOf(content.slice(0, 12)), 0);
  const isPhoto = container.test(begin) || ["\xFF\xD8\xFF", pngSignature, ...tiffSignatures].some((signature) => begin.startsWith(signature));
  if (!isPhoto && !/^.{4}(ftyp|moov|mdat|wide).{4}/s.test(begin)) return content;
  const parts = await (isPhoto ? photoParts(content) : videoParts(content));
  if (parts[0] === content) return content;
  const { name, type, lastModified } = content;
  return name === void 0 ? new Blob(parts, { type }) : new File(parts, name, { type, lastModified });
}
var tooLarge = (what, limit) => new StarlingError("too_large", `cannot remove the location from ${what}: the limit is ${limit}`, { limit });
async function photoParts(content) {
  if (content.size > maxPhotoBytes) throw tooLarge(`a photo of ${content.size} bytes`, maxPhotoBytes);
  const photo = await bytesOf(content);
  if (textAt(photo, 0, 8) === pngSignature) stripPng(photo);
  else stripMetadata(photo);
  return [photo];
}
async function videoParts(video) {
  const parts = [];
  let taken = 0;
  for (let at = 0, boxes = 0, held = 0; at + 8 <= video.size; boxes++) {
    if (boxes === maxBoxes) throw tooLarge("a video with so many boxes", maxBoxes);
    const head = new Uint8Array(16);
    head.set(await bytesOf(video.slice(at, at + 16)));
    const view = viewOf(head);
    const kind = textAt(head, 4, 4);
    const header = view.getUint32(0) === 1 ? 16 : 8;
    let length = header === 8 ? view.getUint32(0) : view.getUint32(8) * 2 ** 32 + view.getUint32(12);
    if (length < header || length > video.size - at) length = video.size - at;
    if (kind === "moof") break;
    if (/udta|meta|uuid|free/.test(kind)) {
      held += length;
      if (held > maxPhotoBytes) throw tooLarge(`a video with ${held} bytes of metadata`, maxPhotoBytes);
      const data = await bytesOf(video.slice(at, at + length));
      const before = data.slice();
      stripMetadata(data);
      if (differs(data, before)) {
        parts.push(video.slice(taken, at), data);
        taken = at + length;
      }
    }
    at += /moov|trak/.test(kind) ? header : length;
  }
  return taken ? [...parts, video.slice(taken)] : [video];
}
var differs = (a, b) => a.some((byte, i) => byte !== b[i]);
var textAt = (data, at, length = 256) => String.fromCharCode(...data.subarray(at, at + length));
var codesOf = (text) => Array.from(text, (c) => c.charCodeAt(0));
var viewOf = (data) => new DataView(data.buffer, data.byteOffset, data.length);
function* occurrences(data, text) {
  const codes = codesOf(text);
  const first = text.charCodeAt(0);
  for (let at = data.indexOf(first); at >= 0; at = data.indexOf(first, at + 1)) {
    if (codes.every((code, i) => data[at + i] === code)) yield at;
  }
}
function crc32(data) {
  let crc = -1;
  for (const byte of data) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc >>> 1 ^ 3988292384 & -(crc & 1);
  }
  return ~crc;
}
function stripPng(file) {
  const view = viewOf(file);
  let at = pngSignature.length;
  while (at + 12 <= file.length && at + 12 + view.getUint32(at) <= file.length) {
    const end = at + 8 + view.getUint32(at);
    const chunk = file.subarray(at + 4, end);
    at = end + 4;
    if (textAt(chunk, 0, 4) === "IDAT") continue;
    const before = chunk.slice();
    if (opaqueText.test(textAt(chunk, 0))) chunk.fill(0).set(codesOf("voId"));
    stripMetadata(chunk);
    if (differs(chunk, before)) view.setInt32(end, crc32(chunk));
  }
  stripMetadata(file.subarray(at));
}
function stripMetadata(data) {
  for (const signature of tiffSignatures) {
    for (const at of occurrences(data, signature)) {
      const inSegment = at >= 10 && textAt(data, at - 10, 2) === "\xFF\xE1";
      stripExif(data.subarray(at, inSegment ? at - 8 + viewOf(data).getUint16(at - 8) : data.length));
    }
  }
  for (const at of occurrences(data, "itude")) {
    const [all = "", markup = ""] = xmpCoordinate.exec(textAt(data, at)) ?? [];
    data.fill(32, at + markup.length, at + all.length);
  }
  for (const at of occurrences(data, "\xA9xyz")) {
    const position = videoCoordinates.exec(textAt(data, at + 8));
    if (position) data.fill(0, at + 8, at + 8 + position[0].length).set(codesOf("free"), at);
  }
  for (const at of occurrences(data, "data\0\0\0")) {
    const [position = ""] = videoCoordinates.exec(textAt(data, at + 12)) ?? [];
    if (position.includes(".")) data.fill(0, at + 12, at + 12 + position.length);
  }
  for (const at of occurrences(data, "loci\0\0\0\0")) {
    const end = at < 4 ? 0 : at - 4 + viewOf(data).getUint32(at - 4);
    if (end >= at + 8 && end <= data.length) data.fill(0, at, end).set(codesOf("free"), at);
  }
}
function stripExif(tiff) {
  const view = viewOf(tiff);
  const littleEndian = tiff[0] === 73;
  const short = (at) => at + 2 > tiff.length ? 0 : view.getUint16(at, littleEndian);
  const long = (at) => at + 4 > tiff.length ? 0 : view.getUint32(at, littleEndian);
  const entriesOf = (at) => Array.from({ length: at < 8 || short(at) > maxEntries ? 0 : short(at) }, (_, i) => at + 2 + 12 * i).filter((entry) => entry + 12 <= tiff.length);
  const emptyGps = (at) => {
    for (const entry of entriesOf(at)) {
      const unit = valueBytes[short(entry + 2)];
      if (short(entry) > lastGpsTag || !unit) continue;
      const size = unit * long(entry + 4);
      const offset = long(entry + 8);
      if (size > 4 && size <= maxValueBytes && offset >= 8) tiff.fill(0, offset, offset + size);
      tiff.fill(0, entry, entry + 12).fill(0, at, at + 2);
    }
  };
  for (let i = 0, at = long(4); i < maxDirectories; i++) {
    const entries = entriesOf(at);
    if (entries.length === 0) return;
    for (const entry of entries) if (short(entry) === gpsTag && long(entry + 4) === 1) emptyGps(long(entry + 8));
    at = long(at + 2 + 12 * entries.length);
  }
}
export {
  stripLocation
};
