export type { Chunk, ChunkSource, OpenAIChunk, StreamPart } from './streams/chunks.js';
export { approveToolCall, cancelStream } from './streams/control.js';
export { type BotData, type Snapshot, type Source, type ToolCall, snapshotOf } from './streams/message.js';
export { type OpenOptions, StreamExistsError, openStream, restartStream } from './streams/open.js';
export { type ReadOptions, type StreamReader, readStream } from './streams/reader.js';
export type { EndOptions, Outcome, StreamWriter } from './streams/writer.js';
