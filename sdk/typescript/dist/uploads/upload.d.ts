import type { FileInfo, Room } from '../starling.js';
/** An upload that starts at once, and that a message can take over before it ends. A photo loses its GPS position. */
export declare class FileUpload {
    #private;
    readonly file: File;
    readonly durationMs?: number | undefined;
    /** The bytes that the node has received. */
    sent: number;
    /** Set when the upload is complete. */
    info?: FileInfo;
    /** Set when it has failed. */
    error?: Error;
    /** `durationMs` marks an audio file as a voice message, and becomes the `duration_ms` of `info`. */
    constructor(room: Room, file: File, durationMs?: number | undefined);
    /** Reports each change. It returns a function that removes the listener. */
    subscribe(listener: () => void): () => void;
    cancel(): void;
}
