/**
 * Returns a photo without its GPS position, for `room.upload`. The pixels, the orientation, the size and a `File`'s
 * name stay the same. It handles JPEG, PNG, WebP, HEIC, AVIF, TIFF and DNG, and rejects with `too_large` if such a
 * file exceeds 256 MiB. Any other content, including video, is returned unchanged.
 */
export declare function stripLocation(content: Blob): Promise<Blob>;
