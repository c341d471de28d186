import type { FileInfo, Room } from '../starling.js';
/** An upload that starts at once, and that a message can take over before it ends. A photo or video loses its GPS position. */
export declare class FileUpload {
    #private;
    /** The file as it was given, before its GPS position is removed. */
    readonly file: File;
    /** The length of a voice message in milliseconds. Other files have none. */
    readonly durationMs?: number | undefined;
    /** The bytes that the node has received. */
    sent: number;
    /** Set when the upload is complete. */
    info?: FileInfo;
    /** Set when it has failed. */
    error?: Error;
    /** `durationMs` marks an audio file as a voice message, and becomes the `duration_ms` of `info`. */
    constructor(room: Room, 
    /** The file as it was given, before its GPS position is removed. */
    file: File, 
    /** The length of a voice message in milliseconds. Other files have none. */
    durationMs?: number | undefined);
    /** Reports each change. It returns a function that removes the listener. */
    subscribe(listener: () => void): () => void;
    /** Stops the upload, after which `error` is set. It does nothing once the upload is complete. */
    cancel(): void;
}
