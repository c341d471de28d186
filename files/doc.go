// Package files keeps what people attach to messages, and serves it over HTTP.
//
// A file belongs to the room for which it was uploaded: who may read the room gets a URL to it,
// which is good for minutes. It is uploaded in parts, and an upload that was cut off goes on where
// it stood, in the words of tus 1.0 (https://tus.io/protocols/resumable-upload).
//
// The package promises:
//
//   - What was acknowledged is in the store, and so outlives the node's process and the loss of power.
//   - A file is there as a whole, with the SHA-256 by which it is found, or not at all.
//   - The same content is stored once for all rooms of an app, and never shared between apps. A room gets
//     it by an upload, or from a room that the sender can read, so nobody learns what others have.
//   - The name and the type belong to an upload, not to the content.
//   - What is served cannot run in the name of the node's address: a claimed type counts only if it
//     fits the bytes, and only media and plain text are served inline.
//   - A file goes when no message of its room has it any more.
//
// In a store there are records, one for each room that has a file, parts, and an index of records
// by user. Their names are keyed hashes: from a store nobody can tell which files are in it.
package files
